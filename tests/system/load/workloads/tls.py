"""The links between nodes are encrypted, and half of the clients speak TLS."""

import ssl
import subprocess

from load.workload import Workload


class Tls(Workload):
    def __init__(self, run):
        super().__init__(run)
        cluster = run.cluster
        subprocess.run([cluster.build / "cli" / "raftkv", "secure", "init"], cwd=cluster.directory,
                       stdout=subprocess.DEVNULL, check=True)
        cluster.settings.update(ClusterKeyFile="secure/cluster.key", CertificateFile="secure/node.crt",
                                CertificateKeyFile="secure/node.key")
        run.tls_contexts.append(ssl.create_default_context(cafile=cluster.directory / "secure" / "ca.crt"))
