"""Test target for containers: Podman containers that write their run ID to a pipe."""

from __future__ import annotations

import ssl
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from engine.dispatch.remote import reconciler
from engine.model.connection import Connection
from tests.contract.targets import SECRET, ReceivedIds
from tests.contract.targets.command import CommandTarget
from tests.kit.certificates import Authority
from tests.kit.cluster import free_ports
from tests.kit.loop import Loop
from tests.kit.relay import Relay
from tests.kit.servers.podman import IMAGE, Podman


class ContainerTarget(CommandTarget):
    """Runs the command target's program from a directory mounted into the containers."""

    runs = 5
    goes_on = True

    def __init__(self, folder: Path):
        self._folder = folder
        self._podman = Podman(folder / "podman")
        self._loop = Loop()
        self._authority = Authority(folder / "certificates")
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=self._authority.file)
        context.load_cert_chain(*self._authority.issue("engine"))
        context.verify_mode = ssl.CERT_REQUIRED
        self._secured = Relay(self._loop, self._podman.port, context=context)
        super().__init__(folder)
        # Clearing removes the containers, since a later attempt would reattach to them.
        self.seen = ReceivedIds([], self._podman.clear)

    def revive(self) -> None:
        super().revive()
        self._podman.start()

    def kill(self) -> None:
        self._podman.stop()

    def close(self) -> None:
        self._secured.cut()
        self._loop.close()
        self._podman.close()
        super().close()

    def relayed(self) -> tuple[dict[str, Any], int]:
        return self._job("; sleep 2"), 0

    def absent(self) -> dict[str, Any]:
        return self._job("", url=f"docker+tcp://127.0.0.1:{free_ports(1)[0]}")

    def untrusted(self) -> dict[str, Any]:
        return self._job("", url=f"docker://127.0.0.1:{self._secured.port}")

    def connected(self) -> tuple[dict[str, Any], Connection]:
        certificate, key = (file.read_text() for file in self._authority.issue("chronos"))
        url, ca = f"docker://127.0.0.1:{self._secured.port}", self._authority.file.read_text()
        engine = Connection(url, "ann", SECRET, ca, certificate, key)
        return self._job("", url="", connection="it"), engine

    def secretive(self) -> dict[str, Any]:
        return self._job('; echo "$TOKEN"', env={"TOKEN": "${secret:a}"})

    def tried(self) -> list[tuple[dict[str, Any], str]]:
        return [
            (self._job('; test "$(id -u) $PWD" = "7 /bin"', user="7", directory="/bin"), ""),
            (self._job("; exit 3", success_codes=[3]), ""),
            (self._job("; tail /dev/zero", memory=16), "exit status 137"),
            (self._job("", command="nothing", entrypoint=["sh", "-c"]), "exit status 127"),
            (self._job("", command="nothing"), "nothing"),
            (self._job("", image="localhost/nothing", pull="never"), "no such image"),
            (self._job("", network="nothing"), "nothing"),
            (self._job("", volumes=[f"{self._program}/a:/a"]), "not a directory"),
        ]

    def _job(self, more: str, **options: Any) -> dict[str, Any]:
        container = {
            "url": f"docker+tcp://127.0.0.1:{self._podman.port}",
            "image": IMAGE,
            "command": ["sh", "-c", f"{self._program}{more}"],
            "volumes": [f"{self._folder}:{self._folder}"],
            "network": "none",  # a new interface takes time, and aborts Chromium's requests
            **options,
        }
        return {"webhook": None, "dispatch": {"type": "container", "container": container}}


@contextmanager
def target(folder: Path) -> Iterator[ContainerTarget]:
    instance = ContainerTarget(folder)
    try:
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(reconciler, "UNREACHABLE_S", 1.0)  # some tests' servers never come back
            yield instance
    finally:
        instance.close()
