#!/usr/bin/env python3
"""Certificates that `raftkv secure` has not made: chains, revocation lists, bundles, and files as other programs leave
them."""

import datetime
import os
import signal
import ssl
import subprocess
import unittest.mock

from client_tls_test import Encrypted, reload
from cluster import HOST, Cluster, check, eventually, run
from secure_test import raftkv

OWN = {"CertificateFile": "tls.crt", "CertificateKeyFile": "tls.key"}
USES = {"authority": "basicConstraints = critical,CA:TRUE\nkeyUsage = keyCertSign,cRLSign",
        "node": f"extendedKeyUsage = serverAuth\nsubjectAltName = IP:{HOST}",
        "client": f"extendedKeyUsage = clientAuth\nsubjectAltName = IP:{HOST}"}


def day(number):
    return datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=number)


class Certificate:
    """Made by OpenSSL's program. Without a signer, it is a root."""

    def __init__(self, cluster, subject, signer=None, use="authority", days=(-9, 90), curve="P-256"):
        self.cluster = cluster
        self.folder = cluster.directory / f"made{len(list(cluster.directory.glob('made*')))}"
        self.folder.mkdir()
        (self.folder / "index").touch()
        (self.folder / "config").write_text(
            "[ca]\ndefault_ca = own\n[own]\ndatabase = index\nnew_certs_dir = .\nrand_serial = yes\nunique_subject = no\n"
            "default_md = sha256\npolicy = any\nprivate_key = key\ncertificate = certificate\n[any]\nCN = optional\n"
            "[req]\ndistinguished_name = any\nstring_mask = pkix\n"  # names beyond ASCII are in UTF-16
            + "".join(f"[{name}]\n{lines}\n" for name, lines in USES.items()))
        self.call("req", "-new", "-newkey", "ec", "-pkeyopt", f"ec_paramgen_curve:{curve}", "-nodes", "-utf8",
                  "-subj", f"/CN={subject}", "-keyout", "key", "-out", "request")
        begins, ends = (day(number).strftime("%Y%m%d%H%M%SZ") for number in days)
        (signer or self).call("ca", "-batch", "-notext", "-preserveDN", "-extensions", use, "-startdate", begins,
                              "-enddate", ends, "-in", self.folder / "request", "-out", self.folder / "certificate",
                              *([] if signer else ["-selfsign"]))
        self.text, self.key = ((self.folder / name).read_text() for name in ("certificate", "key"))

    def call(self, command, *words):
        done = subprocess.run(["openssl", command, "-config", "config", *words], cwd=self.folder, capture_output=True,
                              text=True, check=False)
        check(done.returncode == 0, f"openssl {command}: {done.stderr}")
        return done.stdout

    def sign(self, subject="node", use="node", **more):
        return Certificate(self.cluster, subject, self, use, **more)

    def revoke(self, other):
        """Returns the list, which has expired long ago."""
        self.call("ca", "-revoke", other.folder / "certificate")
        return self.call("ca", "-gencrl", "-crl_lastupdate", "20200101000000Z", "-crl_nextupdate", "20200102000000Z")


def save(cluster, name, *parts):
    file = cluster.directory / name
    file.touch(mode=0o600)
    file.write_text("".join(part if isinstance(part, str) else part.text for part in parts))
    return file


def install(cluster, own, *chain):
    save(cluster, "tls.key", own.key)
    save(cluster, "tls.crt", own, *chain)


def configure(cluster, **settings):
    cluster.settings.update(OWN, **settings)
    cluster.write_config("server.json")
    return cluster.nodes[0]


def connect(cluster, root, *own, newest=ssl.TLSVersion.TLSv1_3):
    """A client that trusts the root alone, and shows these certificates."""
    context = ssl.create_default_context(cadata=root.text)
    context.maximum_version = newest
    if own:
        context.load_cert_chain(save(cluster, "client.pem", *own, own[0].key))
    return Encrypted(cluster.nodes[0].client_port, context)


def user_of(*arguments, **more):
    """As whom that client gets in; None: it is refused."""
    try:
        with connect(*arguments, **more) as client:
            client.send(b"*2\r\n$3\r\nACL\r\n$6\r\nWHOAMI\r\n")
            line = client.line()
            return (client.line() if line.startswith(b"$") else line).decode()
    except OSError:
        return None


def no_bad_chain_replaces_a_good_one(build):
    with Cluster(build, 1) as cluster:
        root = Certificate(cluster, "Root")
        first, second = (root.sign("Issuing", "authority") for _ in range(2))
        expired, early = root.sign("Old", "authority", days=(-9, -1)), root.sign("New", "authority", days=(1, 9))
        plain, own = root.sign("Plain"), second.sign()
        install(cluster, first.sign(), first)
        save(cluster, "ca.crt", root)
        node = configure(cluster)
        cluster.start()
        for chain, why, checked, code in (
                ((expired.sign(), expired), "depends on the certificate of CN=Old, which expired on 20", None, 1),
                ((early.sign(), early), "depends on the certificate of CN=New, which is not valid before 20", None, 1),
                ((second.sign(use="client"), second), "because of CN=node: its key usage is not that of a server", None, 1),
                ((plain.sign(), plain), "because of CN=Plain: ", None, 1),
                ((own, first), "is signed by CN=Issuing, and by none of the certificates that follow it", None, 1),
                ((own,), "is signed by CN=Issuing, whose certificate must follow it", "does not lead to the ca.crt", 1),
                ((own, second.text[:300]), "is cut off or damaged after certificate 1", None, 64),
                ((own, second.text.strip(), root), "has no line end between an END and the next BEGIN", None, 64)):
            install(cluster, *chain)
            said = raftkv(cluster, "check", "config", code=code)
            check((checked or why) in said, f"`check config` says that it {why}: {said}")
            node.process.send_signal(signal.SIGHUP)
            eventually(f"so does the node: {why}", lambda why=why: node.grep(f"not changed.*{why}"))
            check(user_of(cluster, root) == "default", "which goes on with the old one")
        save(cluster, "tls.crt", second, own)
        check("as number 2: it must come first" in raftkv(cluster, "check", "config", code=64), "the order is named")

        soon = root.sign("Soon", "authority", days=(-9, 3))
        for chain, days in ((own, root, expired, second), "89"), ((root.sign(),), "89"), ((soon.sign(), soon), "2"):
            install(cluster, *chain)
            check("warning" not in raftkv(cluster, "check", "config"), "what clients accept is good")
            reload(node)
            status = node.status()
            check((status["certificate_fault"], status["certificate_days"]) == ("none", days), f"it is taken: {status}")
            check(user_of(cluster, root) == "default", "and they do accept it")
        said = subprocess.run([build / "cli" / "raftkv", "status"], cwd=cluster.directory, capture_output=True, text=True,
                              check=False).stdout
        check(" ends on 20" in said, f"the end of an intermediate is told in time: {said}")
        (cluster.directory / "ca.crt").unlink()
        install(cluster, own)
        check("CN=Issuing, which is not known here" in raftkv(cluster, "check", "config"), "a doubt is a warning")


def raftkv_trusts_the_authority_of_a_lone_certificate(build):
    """The file has the next certificate already, or that of another node."""
    with Cluster(build, 1) as cluster:
        root, other = Certificate(cluster, "Root"), Certificate(cluster, "Other")
        install(cluster, root.sign())
        configure(cluster, ClientTls="allow")
        cluster.start()
        install(cluster, root.sign())
        check("signed by nobody" in raftkv(cluster, "set", "key", "x", code=2), "nobody knows the authority")
        save(cluster, "ca.crt", root)
        raftkv(cluster, "set", "key", "x")
        save(cluster, "ca.crt", "no certificate")
        with unittest.mock.patch.dict(os.environ, SSL_CERT_FILE=str(save(cluster, "system.crt", root))):
            raftkv(cluster, "set", "key", "x")
            save(cluster, "ca.crt", root)
            install(cluster, other.sign(), other)
            raftkv(cluster, "set", "key", "x", code=2)  # a file with a root says all
            raftkv(cluster, "--ca", str(save(cluster, "named.crt", other.sign())), "set", "key", "x", code=2)  # so does --ca


def add_users(cluster, *names):
    with cluster.nodes[0].connect() as client:
        for name in map(str.encode, names):
            added = client.ask(b"*5\r\n$3\r\nACL\r\n$7\r\nSETUSER\r\n$%d\r\n%s\r\n$2\r\non\r\n$5\r\n+@all\r\n" % (len(name), name))
            check(added.line == b"+OK", f"a user is made: {added.line}")


def certificates_of_clients_are_read_as_their_authority_means_them(build):
    with Cluster(build, 1) as cluster:
        root = Certificate(cluster, "Root")
        issuing, sibling = root.sign("Issuing", "authority"), root.sign("Sibling", "authority")
        install(cluster, root.sign(), root)
        save(cluster, "clients.crt", issuing)
        node = configure(cluster, ClientCAFile="clients.crt")
        cluster.start()
        add_users(cluster, "ada", "Users", "łucja")
        ada = issuing.sign("ada", "client")
        check(user_of(cluster, root, ada) == "ada", "an intermediate can be the authority")
        check(user_of(cluster, root, sibling.sign("ada", "client"), sibling, root) is None, "without its root")
        check(user_of(cluster, root, issuing.sign("Users/CN=ada", "client")) == "ada", "the last common name counts")
        check(user_of(cluster, root, issuing.sign("łucja", "client")) == "łucja", "also in UTF-16")
        for curve in "P-384", "P-521":
            own = issuing.sign("ada", "client", curve=curve)
            for newest in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
                check(user_of(cluster, root, own, newest=newest) == "ada", f"{curve} will do with {newest.name}")

        bundle = save(cluster, "clients.crt", *[sibling] * 400, root, issuing)
        check(bundle.stat().st_size > 200000, "as large as that of a system")
        reload(node)
        check(node.status()["certificate_fault"] == "none" and user_of(cluster, root, ada) == "ada", "a bundle is taken")
        raftkv(cluster, "--ca", "clients.crt", "set", "key", "x")


def a_revoked_certificate_stays_out(build):
    """Although the list has expired, as has the node's own certificate, and another authority has no list."""
    with Cluster(build, 1) as cluster:
        root, other = Certificate(cluster, "Root"), Certificate(cluster, "Other")
        issuing = root.sign("Issuing", "authority")
        install(cluster, root.sign(days=(-9, -1)))
        save(cluster, "clients.crt", root, other)
        node = configure(cluster, ClientCAFile="clients.crt")
        cluster.start()
        add_users(cluster, "ada")
        chains = {"stolen": (issuing.sign("ada", "client"), issuing), "next": (issuing.sign("ada", "client"), issuing),
                  "other": (other.sign("ada", "client"),)}
        contexts, sessions = {}, {}
        for name, chain in chains.items():
            contexts[name] = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            contexts[name].check_hostname, contexts[name].verify_mode = False, ssl.CERT_NONE
            contexts[name].load_cert_chain(save(cluster, "client.pem", *chain, chain[0].key))

        def gets_in(name):
            """With its last session."""
            try:
                with Encrypted(node.client_port, contexts[name], sessions.get(name)) as client:
                    client.status()
                    sessions[name] = client.socket.session
                return True
            except OSError:
                return False

        for lists, names in (((), ["stolen", "next", "other"]), ((issuing.revoke(chains["stolen"][0]),), ["next", "other"]),
                             ((root.revoke(issuing),), ["other"])):
            save(cluster, "clients.crt", root, *lists, other)
            reload(node)
            check(list(filter(gets_in, chains)) == names, f"{names} get in")
        eventually("the log says why", lambda: node.grep("its certificate is revoked"))


def a_key_that_others_can_read_is_a_warning(build):
    """Kubernetes mounts secrets so, and read-only."""
    with Cluster(build, 1) as cluster:
        root = Certificate(cluster, "Root")
        install(cluster, root.sign(), root)
        own = root.sign("ada", "client")
        for name in "tls.key", save(cluster, "cluster.key", "0123456789abcdef" * 2), save(cluster, "ada.pem", own, own.key):
            (cluster.directory / name).chmod(0o644)
        node = configure(cluster, ClusterKeyFile="cluster.key")
        for mode, count in (0o700, 0), (0o711, 2):  # of the folder
            cluster.directory.chmod(mode)
            check(raftkv(cluster, "check", "config").count("warning: everyone") == count, f"{count} warnings")
            cluster.start()
            reload(node)
            check(len(node.grep("warning: everyone")) == len(node.grep("can read a key")) == count, "of the node too")
            check(("warning: everyone" in raftkv(cluster, "--cert", "ada.pem", "set", "key", "x")) == (count > 0),
                  "and of the client's own key")
            node.stop()


if __name__ == "__main__":
    run(no_bad_chain_replaces_a_good_one, raftkv_trusts_the_authority_of_a_lone_certificate,
        certificates_of_clients_are_read_as_their_authority_means_them, a_revoked_certificate_stays_out,
        a_key_that_others_can_read_is_a_warning)
