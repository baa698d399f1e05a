#!/usr/bin/env python3
"""The system decides which versions, ciphers and groups are spoken, here by an openssl.cnf of the test's own: nodes and
`raftkv` only take away."""

import os
import subprocess
import unittest.mock

from client_tls_test import SETTINGS, raftkv
from cluster import CALM, HOST, Cluster, check, eventually, patience, run

CLOSED = {**SETTINGS, "ClientTls": "require", "ClusterKeyFile": "secure/cluster.key"}
AES_256 = "CipherString = ECDHE+AES256\nCiphersuites = TLS_AES_256_GCM_SHA384"
CHACHA = "TLS_CHACHA20_POLY1305_SHA256"

# A policy; then what a client offers, by options of `openssl s_client`, and what is agreed on. None: it is refused.
POLICIES = {
    "": {
        "-tls1_3 -groups P-384:X25519": "X25519", "-tls1_2 -groups P-384:X25519:P-256": "X25519",
        "-tls1_3 -groups P-384": "secp384r1", "-tls1_3 -groups ffdhe8192": None,
        "-tls1_2 -cipher ECDHE-ECDSA-AES128-SHA256": None},
    "MinProtocol = TLSv1.3": {"-tls1_2": None, "-tls1_3": "TLSv1.3"},
    "MinProtocol = TLSv1\nCipherString = ALL:@SECLEVEL=0": {"-tls1_1 -cipher ALL:@SECLEVEL=0": None, "-tls1_2": "TLSv1.2"},
    "CipherString = ECDHE-ECDSA-AES128-SHA256": {"-tls1_2": None, "-tls1_3": "TLSv1.3"},
    AES_256: {
        "-tls1_2 -cipher CHACHA20:AES128": None, "-tls1_2": "AES256-GCM", f"-tls1_3 -ciphersuites {CHACHA}": None},
    "Groups = P-384": {"-groups X25519:P-256": None, "-groups X25519:P-256:P-384": "secp384r1"},
    "Groups = P-521:P-256": {"-groups X25519": None, "-groups X25519:P-521:P-256": "prime256v1"},  # as in FIPS mode
}


def under(cluster, policy):
    """Programs that are started meanwhile have this policy."""
    file = cluster.directory / f"openssl{len(list(cluster.directory.glob('*.cnf')))}.cnf"
    file.write_text(f"openssl_conf = init\n[init]\nssl_conf = ssl\n[ssl]\nsystem_default = policy\n[policy]\n"
                    f"Options = SessionTicket\n{policy}\n")  # a section must not be empty
    return unittest.mock.patch.dict(os.environ, OPENSSL_CONF=str(file))


def close(cluster, **settings):
    raftkv(cluster, "secure", "init")
    cluster.settings.update(CLOSED, **settings)
    cluster.write_config("server.json")


def greet(node, options):
    """What OpenSSL's client says of the connection; None: there was none."""
    done = subprocess.run(["openssl", "s_client", "-brief", "-connect", f"{HOST}:{node.client_port}", *options.split()],
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=patience(10), check=False)
    return done.stderr if "CONNECTION ESTABLISHED" in done.stderr else None


def serves(cluster, *words):
    return subprocess.run([cluster.build / "cli" / "raftkv", *words], cwd=cluster.directory, capture_output=True,
                          check=False).returncode == 0


def nothing_is_spoken_that_the_system_forbids(build):
    with Cluster(build, 1) as cluster:
        close(cluster)
        node = cluster.nodes[0]
        for policy, offers in POLICIES.items():
            with under(cluster, policy):
                node.start()
                eventually(f"raftkv is served under {policy!r}", lambda: serves(cluster, "set", "key", "x"))
            for options, agreed in offers.items():
                said = greet(node, options)
                check(said is None if agreed is None else agreed in (said or ""), f"{policy!r}, {options}: {said}")
            node.stop()


def links_follow_the_policy(build):
    """Two nodes, of which neither serves alone."""
    for policies, is_linked in (((AES_256, AES_256), True),
                                (("", f"Ciphersuites = TLS_AES_256_GCM_SHA384:{CHACHA}\nGroups = P-384"), True),
                                (("Ciphersuites = TLS_AES_128_GCM_SHA256", AES_256), False),
                                (("Groups = X25519", "Groups = P-384"), False)):
        with Cluster(build, 2, CALM) as cluster:
            close(cluster, ClientTls="allow")
            for node, policy in zip(cluster.nodes, policies):
                with under(cluster, policy):
                    node.start()
            if is_linked:
                cluster.leader()
            else:
                eventually(f"the log says why {policies} do not meet",
                           lambda: any(node.grep("no cipher or group in common") for node in cluster.nodes))


def a_policy_that_leaves_nothing_is_named(build):
    with Cluster(build, 1) as cluster:
        close(cluster)
        for policy in "Groups = ffdhe2048", "MaxProtocol = TLSv1.2":
            with under(cluster, policy):
                done = subprocess.run(cluster.nodes[0].command(cluster.config), capture_output=True, text=True,
                                      timeout=patience(10), check=False)
            check(done.returncode == 2 and "(openssl.cnf) allows no TLS" in done.stderr, f"{policy}: {done}")


if __name__ == "__main__":
    run(nothing_is_spoken_that_the_system_forbids, links_follow_the_policy, a_policy_that_leaves_nothing_is_named)
