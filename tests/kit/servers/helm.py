"""Runs Helm and Compose on the deployment files, as a user who installs them would.

`python -m tests.kit.servers.helm` installs both from conda-forge into a cache on this machine.
"""

from __future__ import annotations

import subprocess
from typing import Any, Final

import yaml

from tests.kit.cluster import ROOT
from tests.kit.servers import conda

HELM: Final = "kubernetes-helm=4.1.3"
CHART: Final = ROOT / "data" / "deploy" / "helm" / "chronos"
ALL: Final[dict[str, Any]] = {
    "nodes": 5,
    "config": {
        "history": {"retention": {"keep": "90d"}},
        "server": {"keda": {"address": "0.0.0.0:9090"}},
    },
    "raftSecret": "given",
    "tls": {"secret": "certificate"},
    "storage": {"class": "fast"},
    "serviceAccount": "jobs",
    "networkPolicy": {"from": [{"namespaceSelector": {"matchLabels": {"team": "web"}}}]},
    "monitoring": {"enabled": True, "labels": {"release": "prometheus"}},
    "backup": {"schedule": "0 3 * * *", "class": "csi"},
    "tolerations": [{"key": "dedicated", "operator": "Exists"}],
    "nodeSelector": {"disk": "ssd"},
    "env": [{"name": "OPS_KEY", "value": "k"}],
    "volumes": [{"name": "more", "emptyDir": {}}],
    "volumeMounts": [{"name": "more", "mountPath": "/more"}],
    "podLabels": {"team": "ops"},
    "podAnnotations": {"example.org/owner": "ops"},
    "envFrom": [{"secretRef": {"name": "more"}}],
    "terminationGracePeriodSeconds": 900,
    "workers": {"enabled": True, "keySecret": "worker", "autoscaled": True},
    "ingress": {"enabled": True, "apiHost": "api.test", "consoleHost": "ui.test", "tlsSecret": "a"},
    "restore": {"backup": "s3://backups/chronos", "keySecret": "key"},
    "image": {"tag": "1", "pullSecrets": [{"name": "registry"}]},
}
"""Values that enable every feature of the chart."""


def compose() -> str:
    """Return the path of the standalone `docker-compose` program."""
    return conda.program("docker-compose", "docker-compose=5.5.1")


def helm(command: str, values: dict[str, Any], *flags: str) -> subprocess.CompletedProcess[str]:
    """Run a Helm command on the chart with these values, as the release `chronos`."""
    program = conda.program("helm", HELM)
    name = ["--strict"] if command == "lint" else ["chronos"]
    return subprocess.run(
        [program, command, *name, str(CHART), "--values", "-", *flags],
        input=yaml.safe_dump(values),
        capture_output=True,
        text=True,
        check=False,
    )


def rendered(values: dict[str, Any]) -> list[dict[str, Any]]:
    """Return the manifests that the chart renders for these values."""
    done = helm("template", values)
    assert done.returncode == 0, done.stderr
    return [document for document in yaml.safe_load_all(done.stdout) if document]


def of_kind(documents: list[dict[str, Any]], kind: str, name: str = "") -> dict[str, Any]:
    """Return the first manifest of a kind whose name ends with `name`."""
    return next(
        manifest
        for manifest in documents
        if manifest["kind"] == kind and manifest["metadata"]["name"].endswith(name)
    )


if __name__ == "__main__":
    conda.program("helm", HELM)
    compose()
