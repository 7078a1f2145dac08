"""Test target for Kubernetes, where Chronos has the permissions listed in the manual."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest.mock import patch

import yaml

from engine.dispatch.dispatcher import Dispatcher, WorkerLimits
from engine.dispatch.protocols.kubernetes import KubernetesDispatcher
from engine.dispatch.remote import reconciler
from engine.model.connection import Connection
from tests.contract.targets import LARGE, RESPONSE_LIMIT, SECRET, ReceivedIds
from tests.kit.cluster import ROOT, free_ports, wait_for
from tests.kit.logs import TemporaryLogs
from tests.kit.servers.kubelet import Kubelet
from tests.kit.servers.kubernetes import CRONJOBS, JOBS, Cluster

MANUAL = ROOT / "docs/targets/kubernetes.md"
ROLES = "apis/rbac.authorization.k8s.io/v1/namespaces/default"


class KubernetesTarget:
    runs = 10
    goes_on = True

    def __init__(self, folder: Path, node: Callable[..., Kubelet] = Kubelet):
        self.cluster = Cluster(folder, SECRET, node).start()
        self._give_access()
        self.own = {"kubernetes": self._dispatcher}
        self.logs = TemporaryLogs()
        container = {"name": "it", "image": "any", "command": ["sh", "-c", "echo weekly"]}
        pod = {"restartPolicy": "OnFailure", "containers": [container]}
        spec = {"schedule": "@weekly", "suspend": True}
        spec["jobTemplate"] = {"spec": {"template": {"spec": pod}}}
        self.cluster.ask("POST", CRONJOBS, {"metadata": {"name": "weekly"}, "spec": spec})

    def _give_access(self) -> None:
        """Apply the manual's Role and RoleBinding, to a user instead of a service account."""
        (text,) = re.findall(r"```yaml\n(kind: Role\n.*?)```", MANUAL.read_text(), re.DOTALL)
        role, binding = yaml.safe_load_all(text)
        self.cluster.ask("POST", f"{ROLES}/roles", role)
        binding["subjects"] = [{"kind": "User", "name": "chronos"}]
        self.cluster.ask("POST", f"{ROLES}/rolebindings", binding)

    def _dispatcher(self, reactor: Any, limits: WorkerLimits, *args: Any) -> Dispatcher:
        """Create a dispatcher that trusts the cluster's certificate authority."""
        limits = replace(limits, ca_file=self.cluster.authority.file, logs=self.logs)
        return KubernetesDispatcher(reactor, limits, *args)

    @property
    def seen(self) -> ReceivedIds:
        began = self.cluster.kubelet.began
        return ReceivedIds(
            (environment["CHRONOS_EXECUTION_ID"] for environment in began), self._forget
        )

    def _forget(self) -> None:
        self.cluster.ask("DELETE", JOBS, propagationPolicy="Background")
        wait_for(lambda: not self.cluster.jobs())
        self.cluster.kubelet.began.clear()

    def kept(self) -> list[str]:
        return [job["metadata"]["labels"]["chronos/execution-id"] for job in self.cluster.jobs()]

    def kill(self) -> None:
        self.cluster.kill()

    def revive(self) -> None:
        self.cluster.revive()

    def good(self) -> dict[str, Any]:
        return self.job("true")

    def refusing(self) -> dict[str, Any]:
        return self.job("false")

    def silent(self) -> dict[str, Any]:
        return self.job("sleep", "60")

    def talkative(self) -> dict[str, Any]:
        return self.job("printf", f"%0{LARGE}d", "0", output=RESPONSE_LIMIT)

    def relayed(self) -> tuple[dict[str, Any], int]:
        return self.job("sleep", "2"), 0

    def absent(self) -> dict[str, Any]:
        return self.job("true", url=f"https://127.0.0.1:{free_ports(1)[0]}")

    def untrusted(self) -> dict[str, Any]:
        return self.job("true", url=f"https://127.0.0.1:{self.cluster.kubelet.port}")

    def secretive(self) -> dict[str, Any]:
        return self.job("sh", "-c", 'echo "$API_TOKEN"', env={"API_TOKEN": "${secret:a}"})

    def connected(self) -> tuple[dict[str, Any], Connection]:
        ca = self.cluster.authority.file.read_text()
        server = Connection(self.cluster.url, auth="bearer", password=SECRET, ca=ca)
        return self.job("true", url="", connection="cluster"), server

    def tried(self) -> list[tuple[dict[str, Any], str]]:
        pod = {"containers": [{"name": "it", "image": "any", "command": ["false"]}]}
        template = {"kind": "PodTemplate", "template": {"spec": pod}}
        return [
            (self.job(cronjob="weekly"), ""),
            (self.job(manifest=template), "exit status 1"),
            (self.job("true", manifest=template), ""),
            (self.job("sh", "-c", "exit 3"), "exit status 3"),
            (self.job(cronjob="daily"), 'cronjobs.batch "daily" not found'),
            (self.job("true", namespace="kube-system"), 'cannot create resource "jobs"'),
            (self.job("true", resources={"limits": {"cpu": "much"}}), "quantities must match"),
            (self.job("true", image="missing") | {"timeout": "8s"}, "ImagePullBackOff"),
            (self.job("true", image="huge") | {"timeout": "8s"}, "Insufficient memory"),
        ]

    def job(self, *command: str, **more: Any) -> dict[str, Any]:
        """Return a partial job that runs a command in the cluster."""
        url = f"https://:${{secret:a}}@127.0.0.1:{self.cluster.port}"
        options = {"url": url, **({"image": "any", "command": command} if command else {}), **more}
        return {"webhook": None, "dispatch": {"type": "kubernetes", "kubernetes": options}}


@contextmanager
def target(folder: Path) -> Iterator[KubernetesTarget]:
    instance = KubernetesTarget(folder)
    try:
        with patch.object(reconciler, "UNREACHABLE_S", 2.0):  # limits the wait for a killed server
            yield instance
    finally:
        instance.cluster.stop()
