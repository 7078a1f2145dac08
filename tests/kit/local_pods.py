"""Runs the Helm chart's pods as local processes, with their own folders and loopback ports."""

from __future__ import annotations

import os
import re
import shlex
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from engine.core.files import write_atomically
from tests.kit.cluster import Node, free_ports
from tests.kit.servers.helm import of_kind, rendered

PATH: Final = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
Document = dict[str, Any]


class LocalRelease:
    """A Helm release. This class plays the parts of the controllers, the kubelet and DNS.

    Attributes:
        path: where the pods that start from now on find their programs.
        secrets: the files of each Secret.
        nodes: the addresses and data directories of the StatefulSet's possible pods.
    """

    def __init__(self, folder: Path, **values: Any):
        self._folder = folder
        self._values = values
        self._processes: dict[str, subprocess.Popen[bytes]] = {}
        self.path = PATH
        self.secrets = {"chronos-raft": {"raft": "at least 16 random characters"}}
        self.nodes = []
        for name in (f"chronos-{number}" for number in range(5)):
            http, raft = (f"127.0.0.1:{port}" for port in free_ports(2))
            self.nodes.append(Node(name, folder / name / "var/lib/chronos/node", http, raft))

    def upgrade(self, **values: Any) -> None:
        """Update the mounted files, and add or remove pods. Running pods are not restarted."""
        self._values |= values
        documents = rendered(self._values)
        nodes = of_kind(documents, "StatefulSet")["spec"]
        pods = {node.name: nodes for node in self.nodes[: nodes["replicas"]]}
        if "workers" in self._values:
            pods["worker"] = of_kind(documents, "Deployment", "workers")["spec"]
        for name in self._processes.keys() - pods.keys():
            self.kill(name)
        for name, workload in pods.items():
            pod = workload["template"]["spec"]
            containers = [*pod.get("initContainers", ()), *pod["containers"]]
            for container in containers:
                self._mount(name, pod, container, of_kind(documents, "ConfigMap")["data"])
            if name not in self._processes:
                self._start(name, containers)

    def kill(self, name: str) -> None:
        process = self._processes.pop(name)
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()

    def close(self) -> None:
        for name in [*self._processes]:
            self.kill(name)

    def pid(self, name: str) -> int:
        return self._processes[name].pid

    def failures(self) -> str:
        """Return the logs of the pods that have exited."""
        ended = [name for name, process in self._processes.items() if process.poll() is not None]
        return "".join((self._folder / f"{name}.log").read_text()[-2000:] for name in ended)

    def _localize(self, name: str, text: str) -> str:
        text = text.replace("$(POD)", name).replace("chronos.default.svc:8080", self.nodes[0].http)
        for node in self.nodes:
            host = f"{node.name}.chronos-nodes.default.svc.cluster.local"
            text = text.replace(f"{host}:8080", node.http).replace(f"{host}:7000", node.raft)
            if node.name == name:
                text = text.replace("0.0.0.0:8080", node.http)
        paths = "/var/lib/chronos|/etc/chronos|/run/secrets"
        return re.sub(paths, rf"{self._folder / name}\g<0>", text)

    def _mount(self, name: str, pod: Document, container: Document, config: Document) -> None:
        volumes = {volume["name"]: volume for volume in pod["volumes"]}
        for mount in container["volumeMounts"]:
            folder = self._folder / name / mount["mountPath"].lstrip("/")
            folder.mkdir(parents=True, exist_ok=True)
            volume = volumes.get(mount["name"], {})
            files = config if "configMap" in volume else {}
            if "secret" in volume:
                files = self.secrets[volume["secret"]["secretName"]]
            for file, text in files.items():
                write_atomically(folder / file, self._localize(name, text).encode())

    def _start(self, name: str, containers: list[Document]) -> None:
        commands = []
        for container in containers:
            words = [f"{entry['name']}={entry.get('value', name)}" for entry in container["env"]]
            words += [*container.get("command", ["chronos"]), *container.get("args", ())]
            commands.append(shlex.join(["env", *(self._localize(name, word) for word in words)]))
        script = " && ".join([*commands[:-1], f"exec {commands[-1]}"])
        with (self._folder / f"{name}.log").open("ab") as log:
            self._processes[name] = subprocess.Popen(
                ["/bin/sh", "-c", script],
                env=os.environ | {"PATH": self.path},
                cwd=self._folder / name,
                stdout=log,
                stderr=log,
                process_group=0,
            )
