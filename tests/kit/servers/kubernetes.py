"""A Kubernetes cluster with a real API server and Job controller, and a simulated node.

`python -m tests.kit.servers.kubernetes` installs it from conda-forge into a cache on this machine.
"""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any

import httpx
import yaml

from tests.kit.certificates import Authority
from tests.kit.cluster import free_ports, wait_for
from tests.kit.servers import Server, conda
from tests.kit.servers.kubelet import Kubelet

CONDA_PACKAGES = ("etcd=3.4.16", "kubernetes-server=1.34.3")
CONTROLLERS = (
    "job-controller",
    "garbage-collector-controller",
    "resourcequota-controller",
    "ttl-after-finished-controller",
)
ADMIN = "canary-admin-token"
"""The cluster administrator's token."""
JOBS = "apis/batch/v1/namespaces/default/jobs"
CRONJOBS = "apis/batch/v1/namespaces/default/cronjobs"


def program(name: str) -> str:
    """Return the path of a cluster program, installing it if needed."""
    return conda.program(name, *CONDA_PACKAGES)


class Cluster:
    """A cluster whose API server uses TLS, with a certificate issued by `authority`.

    Args:
        folder: where the cluster stores its files.
        token: the token of the user `chronos`, whose permissions come from RBAC roles.
        node: creates the simulated node.
    """

    def __init__(self, folder: Path, token: str, node: Callable[..., Kubelet] = Kubelet):
        folder.mkdir(parents=True, exist_ok=True)
        self.authority = Authority(folder / "tls")
        self.port, store, peers, manager = free_ports(4)
        self.url = f"https://127.0.0.1:{self.port}"
        certificate, key = self.authority.issue("kube-apiserver")
        tls = [f"--tls-cert-file={certificate}", f"--tls-private-key-file={key}"]
        tokens = folder / "tokens.csv"
        tokens.write_text(f"{ADMIN},admin,1,system:masters\n{token},chronos,2\n")
        etcd = f"http://127.0.0.1:{store}"
        self._store = Server(
            [
                *(program("etcd"), "--unsafe-no-fsync", f"--data-dir={folder / 'etcd'}"),
                *(f"--listen-client-urls={etcd}", f"--advertise-client-urls={etcd}"),
                f"--listen-peer-urls=http://127.0.0.1:{peers}",
            ],
            store,
            folder / "store",
        )
        self._api = Server(
            [
                *(program("kube-apiserver"), f"--etcd-servers={etcd}", *tls),
                *("--bind-address=127.0.0.1", f"--secure-port={self.port}"),
                *("--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/16"),
                *(f"--token-auth-file={tokens}", "--authorization-mode=RBAC"),
                "--service-account-issuer=https://kubernetes.default.svc",
                f"--service-account-key-file={certificate}",
                f"--service-account-signing-key-file={key}",
                "--disable-admission-plugins=ServiceAccount",
                "--watch-cache=false",  # the cache needs a newer etcd
                "--kubelet-preferred-address-types=InternalIP",
            ],
            self.port,
            folder / "api",
        )
        self.kubeconfig = access = folder / "kubeconfig"
        access.write_text(self._access())
        self.manager = Server(
            [
                *(program("kube-controller-manager"), f"--kubeconfig={access}", *tls),
                *("--bind-address=127.0.0.1", f"--secure-port={manager}"),
                *("--leader-elect=false", "--kube-api-qps=1000", "--kube-api-burst=1000"),
                f"--controllers={','.join(CONTROLLERS)}",
            ],
            manager,
            folder / "manager",
        )
        unknown = Authority(folder / "node", "nobody")  # like a node with a self-signed certificate
        self.kubelet = node(self.url, ADMIN, unknown.issue("kubelet"))

    def start(self) -> Cluster:
        try:
            self._store.start()
            self.revive()
            self.manager.start()
        except BaseException:
            self.stop()
            raise
        self.kubelet.start()
        return self

    def kill(self) -> None:
        """Kill only the API server."""
        self._api.stop()

    def revive(self) -> None:
        self._api.start()
        wait_for(self._is_ready, what="the API server is ready")

    def _is_ready(self) -> bool:
        try:
            return self.ask("GET", "readyz", fails=True).is_success
        except httpx.HTTPError:  # it listens before it can respond
            return False

    def stop(self) -> None:
        self.kubelet.stop()
        for server in (self.manager, self._api, self._store):
            server.stop()

    def ask(
        self, method: str, path: str, body: Any = None, *, fails: bool = False, **asked: str
    ) -> httpx.Response:
        """Send a request as the administrator and return the response."""
        headers = {"Authorization": f"Bearer {ADMIN}"}
        # Threads that share a client can close each other's TLS connections.
        with httpx.Client(verify=False, trust_env=False, timeout=60) as client:
            url = f"{self.url}/{path}"
            response = client.request(method, url, json=body, headers=headers, params=asked)
        assert fails or response.is_success, f"{method} {path}: {response.text}"
        return response

    def jobs(self) -> list[dict[str, Any]]:
        """Return the Jobs in the default namespace."""
        items: list[dict[str, Any]] = self.ask("GET", JOBS).json()["items"]
        return items

    def _access(self) -> str:
        """Return the kubeconfig of the controllers."""
        cluster = {"server": self.url, "certificate-authority": str(self.authority.file)}
        return yaml.safe_dump(
            {
                "clusters": [{"name": "it", "cluster": cluster}],
                "users": [{"name": "admin", "user": {"token": ADMIN}}],
                "contexts": [{"name": "it", "context": {"cluster": "it", "user": "admin"}}],
                "current-context": "it",
            }
        )


if __name__ == "__main__":
    program("etcd")
