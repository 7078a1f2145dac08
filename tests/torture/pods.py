"""`python -m tests.torture.pods --image NAME:TAG`: test the Helm chart on Podman 5.

Podman runs pods but not their controllers, so this script emulates the StatefulSet, the services
and `fsGroup`. It checks each pod with the chart's probes, then runs a job.
"""

from __future__ import annotations

import argparse
import json
import shlex
import subprocess
import sys
from typing import Any, Final

import httpx
import yaml

from tests.kit.cluster import Target, job, wait_for
from tests.kit.servers.helm import of_kind, rendered
from tests.torture.first_login import first_login

NETWORK: Final = "chronos-pods"
NET: Final = "10.123.45"
PASSWORD: Final = "/var/lib/chronos/node/admin-password"

Document = dict[str, Any]


class Pod:
    """A pod of the chart, with its own IP address."""

    def __init__(self, name: str, template: Document, number: int):
        pod: Document = json.loads(json.dumps(template).replace("$(POD)", name))
        self.name, self.address = name, f"{NET}.{10 + number}"
        self.spec = pod["spec"]
        (container,) = self.spec["containers"]
        self.container = f"{name}-{container['name']}"
        for volume in self.spec["volumes"]:
            if "secret" in volume:
                volume["secret"]["defaultMode"] = 0o444  # instead of fsGroup
        # Podman would run the probes with `curl` inside the container.
        kinds = ("readinessProbe", "startupProbe", "livenessProbe")
        probes = [container.pop(kind, None) for kind in kinds]
        request = next(probe for probe in probes if probe)["httpGet"]
        ports = {port["name"]: port["containerPort"] for port in container["ports"]}
        self._ready = f"http://{self.address}:{ports[request['port']]}{request['path']}"

    def manifest(self, names: dict[str, str]) -> Document:
        """Return the manifest for Podman. `names` maps host names to addresses."""
        self.spec["hostAliases"] = [
            {"ip": address, "hostnames": [host]} for host, address in names.items()
        ]
        about = {"name": self.name}
        return {"apiVersion": "v1", "kind": "Pod", "metadata": about, "spec": self.spec}

    def ready(self) -> bool:
        """Return whether the pod's probe succeeds."""
        try:
            return httpx.get(self._ready, timeout=5).is_success
        except httpx.HTTPError:
            return False


def nodes_of(documents: list[Document]) -> tuple[list[Pod], list[Document]]:
    """Return the StatefulSet's pods and their volume claims."""
    stateful_set = of_kind(documents, "StatefulSet")
    (claim,) = stateful_set["spec"]["volumeClaimTemplates"]
    owned = {"volume.podman.io/uid": "10001", "volume.podman.io/gid": "10001"}
    pods, claims = [], []
    for number in range(stateful_set["spec"]["replicas"]):
        pod = Pod(
            f"{stateful_set['metadata']['name']}-{number}", stateful_set["spec"]["template"], number
        )
        about = {"name": f"data-{pod.name}", "annotations": owned}
        pod.spec["volumes"].append(
            {"name": "data", "persistentVolumeClaim": {"claimName": about["name"]}}
        )
        pods.append(pod)
        kind = {"apiVersion": "v1", "kind": "PersistentVolumeClaim"}
        claims.append({**kind, "metadata": about, "spec": claim["spec"]})
    return pods, claims


def run_a_job(url: str, headers: dict[str, str]) -> None:
    """Create a job and wait until it calls a target on this machine."""
    target = Target(host=f"{NET}.1")
    document = job("tried", target.url)
    response = httpx.post(f"{url}/api/v1/jobs", json=document, headers=headers, timeout=60)
    response.raise_for_status()
    wait_for(lambda: len(target.arrivals) > 1, what="the job runs")
    sys.stdout.write(f"a job ran {len(target.arrivals)} times\n")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--image", required=True)
    parser.add_argument("--podman", type=shlex.split, default=["podman"], help="with its options")
    options = parser.parse_args()

    def podman(*arguments: str, given: str = "", check: bool = True) -> None:
        subprocess.run([*options.podman, *arguments], check=check, input=given, text=True)

    repository, _, tag = options.image.rpartition(":")
    documents = rendered({"image": {"repository": repository, "tag": tag}})
    nodes, claims = nodes_of(documents)
    console = of_kind(documents, "Deployment", "console")["spec"]["template"]
    pods = [*nodes, Pod("chronos-console", console, len(nodes))]
    names = {f"{pod.name}.chronos-nodes.default.svc.cluster.local": pod.address for pod in nodes}
    names["chronos.default.svc"] = nodes[0].address
    shared = [document for document in documents if document["kind"] in ("Secret", "ConfigMap")]
    text = yaml.safe_dump_all([*shared, *claims, *(pod.manifest(names) for pod in pods)])
    addresses = [word for pod in pods for word in ("--ip", pod.address)]
    podman("network", "create", "--ignore", "--subnet", f"{NET}.0/24", NETWORK)
    try:
        podman("kube", "play", "--network", NETWORK, *addresses, "-", given=text)
        for pod in pods:
            wait_for(pod.ready, what=f"{pod.name} is ready")
            sys.stdout.write(f"{pod.name} is ready\n")
        url = f"http://{nodes[0].address}:8080"
        read = ([*options.podman, "exec", pod.container, "cat", PASSWORD] for pod in nodes)
        run_a_job(url, first_login(url, read))
    finally:
        podman("kube", "down", "--force", "-", given=text, check=False)
        podman("network", "rm", NETWORK, check=False)


if __name__ == "__main__":
    main()
