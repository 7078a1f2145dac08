"""A Podman service with a BusyBox image. It implements the Docker Engine HTTP API."""

from __future__ import annotations

import io
import json
import socket
import subprocess
import tarfile
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

from tests.kit.cluster import free_ports
from tests.kit.programs import require_program
from tests.kit.servers import Server

IMAGE: Final = "localhost/busybox:latest"
PROGRAMS: Final = ("sh", "cat", "echo", "env", "head", "id", "pwd", "sleep", "tail", "tr", "yes")
COPY_PROGRAMS: Final = ("mv", "tar", "wc")
"""What a pod needs in addition, so that files can be copied in and out."""
WAITS: Final = "trap on=1 USR1; echo one; until [ $on ]; do sleep 0.1; done; echo two"
"""Shell command that prints `one`, waits for SIGUSR1 and then prints `two`."""
_CONFIG: Final = """
[containers]
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
log_driver = "k8s-file"
netns = "none"

[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
"""
"""Podman configuration, with limits low enough to work inside another container."""


class Podman(Server):
    """The Podman API service, on a loopback port or a Unix socket.

    Args:
        folder: storage for containers. They outlive the service until `clear` or `close`.
        at: path of the Unix socket.
        insecure: address of a registry without TLS.
    """

    def __init__(self, folder: Path, at: Path | None = None, insecure: str = ""):
        program = require_program("podman", "podman runc busybox-static")
        (port,) = free_ports(1)
        folder.mkdir(parents=True, exist_ok=True)
        config = folder / "containers.conf"
        config.write_text(_CONFIG)
        registries = folder / "registries.conf"
        registry_config = (
            f'[[registry]]\nlocation = "{insecure}"\ninsecure = true\n' if insecure else ""
        )
        registries.write_text(registry_config)
        config_paths = {"CONTAINERS_CONF": config, "CONTAINERS_REGISTRIES_CONF": registries}
        self._state = TemporaryDirectory(prefix="podman-")  # this path must be short
        self._program = [program, "--root", str(folder / "root"), "--runroot", self._state.name]
        self._at = at
        address = f"unix://{at}" if at else f"tcp:127.0.0.1:{port}"
        serve = [*self._program, "system", "service", "--time", "0", address]
        super().__init__(
            serve, port, folder, {name: str(path) for name, path in config_paths.items()}
        )
        if not self.ask("images", "--quiet"):
            self.ask("import", "-", IMAGE, given=_busybox())

    def _listens(self) -> bool:
        if self._at is None:
            return super()._listens()
        with socket.socket(socket.AF_UNIX) as trial:
            return trial.connect_ex(str(self._at)) == 0

    @property
    def environment(self) -> dict[str, str]:
        """The variables with which a `command` runs."""
        return self._environment

    def command(self, *words: str) -> list[str]:
        """Return the command line of a Podman command."""
        return [*self._program, *words]

    def ask(self, *words: str, given: bytes = b"") -> str:
        """Run a Podman command and return its output."""
        command = self.command(*words)
        done = subprocess.run(
            command, input=given, env=self._environment, capture_output=True, check=False
        )
        assert done.returncode == 0, done.stderr.decode()
        return done.stdout.decode()

    def containers(self) -> list[dict[str, Any]]:
        """Return all containers, running or not."""
        containers: list[dict[str, Any]] = json.loads(self.ask("ps", "--all", "--format", "json"))
        return containers

    def go_on(self) -> None:
        """Send SIGUSR1 to the only container, so that it stops waiting."""
        (container,) = self.containers()
        self.ask("kill", "--signal", "USR1", container["Id"])

    def clear(self) -> None:
        """Stop and remove all containers."""
        self.ask("rm", "--all", "--force", "--time", "0")

    def close(self) -> None:
        """Stop the service and remove its containers and state."""
        self.stop()
        self.clear()
        self._state.cleanup()


def _busybox() -> bytes:
    """Return a tar archive of a file system that contains only BusyBox."""
    program = require_program("busybox", "busybox-static")
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as image:
        image.add(program, "bin/busybox")
        for name in (*PROGRAMS, *COPY_PROGRAMS):
            link = tarfile.TarInfo(f"bin/{name}")
            link.type, link.linkname = tarfile.SYMTYPE, "busybox"
            image.addfile(link)
    return packed.getvalue()
