"""A control plane: three members of lockstepd and an API server, with the certificates that kubeadm issues."""

import base64
import http.client
import json
import os
import re
import ssl
import subprocess
import sys
from pathlib import Path
from typing import Any, Optional

sys.path.append(str(Path(__file__).resolve().parents[2] / "support"))
from servers import DEADLINE_SECONDS, Addresses, Failure, Server, wait_for  # noqa: E402

Json = dict[str, Any]

ADDRESS = "192.0.2.1"
API_PORT = 6443
COMPACTION_SECONDS = 10


def run(*command: str, env: Optional[dict[str, str]] = None) -> subprocess.CompletedProcess[str]:
    """Runs a command. Its environment names no proxy."""
    plain = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
    return subprocess.run(command, text=True, capture_output=True, timeout=DEADLINE_SECONDS, env=plain | (env or {}))


def output_of(*command: str) -> str:
    result = run(*command)
    if result.returncode != 0:
        raise Failure(f"{' '.join(command)} failed:\n{result.stdout}{result.stderr}")
    return result.stdout


class ControlPlane:
    """Keeps all its files in `directory`."""

    def __init__(self, program: str, engine: str, directory: Path) -> None:
        self.version = output_of("kubeadm", "version", "--output=short").strip()
        self._directory = directory
        self._pki = directory / "pki"
        self._api_server: Optional[subprocess.Popen[bytes]] = None
        self._tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        addresses = Addresses()
        addresses.host = "127.0.0.1"
        self.members = [Server(program, f"m{number}", directory, addresses) for number in (1, 2, 3)]
        self._metrics_ports = {member: addresses.next_port() for member in self.members}
        self._endpoints = [f"https://{member.host}:{member.port}" for member in self.members]
        for member in self.members:
            member.peer_url = member.peer_url.replace("http:", "https:")
        for member, url in zip(self.members, self._endpoints):
            member.flags = {
                "initial-cluster": ",".join(f"{other.name}={other.peer_url}" for other in self.members),
                "listen-client-urls": url,
                "advertise-client-urls": url,
                "listen-metrics-urls": f"http://{member.host}:{self._metrics_ports[member]}",
                "storage-engine": engine,
                "snapshot-count": "10000",
                "watch-progress-notify-interval": "5s",
            }
            for prefix, name in (("", "server"), ("peer-", "peer")):
                member.flags |= {
                    f"{prefix}client-cert-auth": "true",
                    f"{prefix}trusted-ca-file": f"{self._pki}/etcd/ca.crt",
                    f"{prefix}cert-file": f"{self._pki}/etcd/{name}.crt",
                    f"{prefix}key-file": f"{self._pki}/etcd/{name}.key",
                }

    def _write_configuration(self, etcd: Json) -> str:
        """Returns the flag that passes a new configuration to kubeadm."""
        node = {"name": "localhost", "criSocket": f"unix://{self._directory}/none.sock", "imagePullPolicy": "Never"}
        documents = [
            {"kind": "InitConfiguration", "localAPIEndpoint": {"advertiseAddress": ADDRESS}, "nodeRegistration": node},
            {"kind": "ClusterConfiguration", "kubernetesVersion": self.version, "certificatesDir": str(self._pki),
             "etcd": etcd}]
        path = self._directory / "kubeadm.yaml"
        path.write_text("\n---\n".join(json.dumps({"apiVersion": "kubeadm.k8s.io/v1beta4", **d}) for d in documents))
        return f"--config={path}"

    def start_members(self) -> None:
        configuration = self._write_configuration({"local": {}})
        output_of("kubeadm", "init", "phase", "certs", "all", configuration)
        output_of("kubeadm", "init", "phase", "kubeconfig", "super-admin", configuration,
                  f"--kubeconfig-dir={self._directory}")
        for member in self.members:
            member.launch()
        for member in self.members:
            member.settle()
            member.check_alive()

    def preflight_objections(self) -> list[str]:
        """Returns the errors about etcd. The preflight also fails for what this machine lacks, such as a kubelet."""
        configuration = self._write_configuration({"external": {
            "endpoints": self._endpoints, "caFile": f"{self._pki}/etcd/ca.crt",
            "certFile": f"{self._pki}/apiserver-etcd-client.crt", "keyFile": f"{self._pki}/apiserver-etcd-client.key"}})
        result = run("kubeadm", "init", "phase", "preflight", "--dry-run", "--v=1", configuration,
                     env={"KUBEADM_INIT_DRYRUN_DIR": str(self._directory)})
        text = result.stdout + result.stderr
        if "validating the external etcd version" not in text:
            raise Failure(f"kubeadm has not checked etcd:\n{text}")
        return re.findall(r"\[ERROR ExternalEtcd.*", text)

    def start_api_server(self) -> None:
        """Starts a server that caches ConfigMaps, but lists and watches Secrets in the members."""
        pki = self._pki
        with (self._directory / "kube-apiserver.log").open("wb") as log:
            self._api_server = subprocess.Popen([
                "kube-apiserver", f"--etcd-servers={','.join(self._endpoints)}", f"--etcd-cafile={pki}/etcd/ca.crt",
                f"--etcd-certfile={pki}/apiserver-etcd-client.crt", f"--etcd-keyfile={pki}/apiserver-etcd-client.key",
                f"--etcd-compaction-interval={COMPACTION_SECONDS}s", "--watch-cache-sizes=secrets#0",
                f"--advertise-address={ADDRESS}", f"--secure-port={API_PORT}", f"--client-ca-file={pki}/ca.crt",
                f"--tls-cert-file={pki}/apiserver.crt", f"--tls-private-key-file={pki}/apiserver.key",
                "--authorization-mode=RBAC", "--service-cluster-ip-range=10.96.0.0/12",
                "--service-account-issuer=https://localhost", f"--service-account-key-file={pki}/sa.pub",
                f"--service-account-signing-key-file={pki}/sa.key"], stdout=log, stderr=log)
        user = json.loads(self.kubectl("config", "view", "--raw", "--output=json"))["users"][0]["user"]
        chain = self._directory / "admin.pem"
        chain.write_bytes(b"".join(base64.b64decode(user[f"client-{part}-data"]) for part in ("certificate", "key")))
        self._tls.load_cert_chain(chain)
        self._tls.load_verify_locations(pki / "ca.crt")
        wait_for(self.is_ready, "kube-apiserver is ready")

    def kubectl(self, *arguments: str) -> str:
        return output_of("kubectl", f"--kubeconfig={self._directory}/super-admin.conf",
                         f"--cache-dir={self._directory}/cache", *arguments)

    def connect(self) -> http.client.HTTPSConnection:
        return http.client.HTTPSConnection(ADDRESS, API_PORT, timeout=DEADLINE_SECONDS, context=self._tls)

    def is_ready(self) -> bool:
        connection = self.connect()
        try:
            connection.request("GET", "/readyz")
            return connection.getresponse().status == 200
        except ConnectionRefusedError:
            return False
        finally:
            connection.close()

    def leader(self) -> Server:
        def find() -> Optional[Server]:
            return next((member for member, port in self._metrics_ports.items() if member.is_running()
                         and b"\netcd_server_is_leader 1" in member.fetch("/metrics", port=port)[1]), None)
        member: Server = wait_for(find, "a member leads")
        return member

    def stop(self) -> None:
        if self._api_server is not None:
            self._api_server.kill()
            self._api_server.wait()
        for member in self.members:
            member.kill()
