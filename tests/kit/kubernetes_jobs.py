"""Runs Kubernetes jobs on real nodes, which reach the API server through a relay."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tests.contract.targets import SECRET
from tests.contract.targets.kubernetes import KubernetesTarget
from tests.kit.cluster import Cluster, wait_for
from tests.kit.loop import Loop
from tests.kit.relay import Relay
from tests.kit.servers import kubernetes


@dataclass
class Site:
    """A Chronos cluster with the connection `cluster`, and the Kubernetes cluster behind it."""

    nodes: Cluster
    kubernetes: kubernetes.Cluster
    relay: Relay

    def api(self, method: str, path: str, body: Any = None) -> Any:
        return self.nodes.up()[0].request(method, f"/api/v1/{path}", json=body)

    def start(self, name: str, options: dict[str, Any], **fields: Any) -> str:
        """Create a job, and return the ID of a run of it."""
        dispatch = {"type": "kubernetes", "kubernetes": {"connection": "cluster", **options}}
        self.api(
            "POST", "jobs", {"name": name, "schedule": "@manually", "dispatch": dispatch} | fields
        )
        return self.trigger(name)

    def trigger(self, name: str) -> str:
        return self.api("POST", f"jobs/default/{name}/trigger")["id"]

    def run(self, run: str) -> dict[str, Any]:
        return self.api("GET", f"executions/{run}")

    def ended(self, run: str) -> dict[str, Any]:
        wait_for(lambda: self.run(run)["completed_at"], 180, what="the run ends")
        return self.run(run)

    def starts(self, run: str) -> int:
        """Return how many pods of a run have started, by the node's own count."""
        return sum(env["CHRONOS_EXECUTION_ID"] == run for env in self.kubernetes.kubelet.began)

    def objects(self, path: str, run: str) -> list[dict[str, Any]]:
        selector = f"chronos/execution-id={run}"
        return self.kubernetes.ask("GET", path, labelSelector=selector).json()["items"]


@contextmanager
def open_site(folder: Path, nodes: Cluster) -> Iterator[Site]:
    """Start Kubernetes and the nodes, and stop them on exit."""
    with ExitStack() as stack:
        cluster = KubernetesTarget(folder / "kubernetes").cluster
        stack.callback(cluster.stop)
        stack.callback((loop := Loop()).close)
        stack.callback((relay := Relay(loop, cluster.port)).cut)
        stack.callback(nodes.stop)
        site = Site(nodes.start(), cluster, relay)
        login = {"auth": "bearer", "password": SECRET, "ca": cluster.authority.file.read_text()}
        site.api(
            "POST",
            "connections",
            {"name": "cluster", "url": f"https://127.0.0.1:{relay.port}"} | login,
        )
        yield site
