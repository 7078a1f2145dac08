"""Test target for gRPC."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from tests.contract.targets import ReceivedIds
from tests.kit.certificates import Authority
from tests.kit.cluster import free_ports
from tests.kit.servers.grpc import SERVICE, GrpcServer


class GrpcTarget:
    def __init__(self, folder: Path):
        self.server = GrpcServer(folder / "server", Authority(folder / "tls").issue("nobody"))
        self.revive()

    @property
    def seen(self) -> ReceivedIds:
        file = self.server.seen
        return ReceivedIds(
            file.read_text().split() if file.exists() else (), lambda: file.write_text("")
        )

    def kill(self) -> None:
        self.server.stop()

    def revive(self) -> None:
        self.server.start()

    def good(self) -> dict[str, Any]:
        return self.job("Run")

    def refusing(self) -> dict[str, Any]:
        return self.job("Fail", body='{"name": "NOT_FOUND"}')

    def silent(self) -> dict[str, Any]:
        return self.job("Wait")

    def talkative(self) -> dict[str, Any]:
        return self.job("Tell")

    def absent(self) -> dict[str, Any]:
        return self.job("Run", url=f"grpc://127.0.0.1:{free_ports(1)[0]}")

    def untrusted(self) -> dict[str, Any]:
        return self.job("Run", url=f"grpcs://127.0.0.1:{self.server.secured}")

    def secretive(self) -> dict[str, Any]:
        return self.job(
            "Echo",
            url=f"grpc://ann:${{secret:a}}@127.0.0.1:{self.server.port}",
            body='{"name": "${secret:a}"}',
            headers={"X-Token": "${secret:a}"},
        )

    def job(self, method: str, **more: Any) -> dict[str, Any]:
        """Return a partial job that calls a method."""
        name = method if "/" in method else f"{SERVICE}/{method}"
        options = {"url": f"grpc://127.0.0.1:{self.server.port}", "method": name}
        return {"webhook": None, "dispatch": {"type": "grpc", "grpc": {**options, **more}}}


@contextmanager
def target(folder: Path) -> Iterator[GrpcTarget]:
    instance = GrpcTarget(folder)
    try:
        yield instance
    finally:
        instance.kill()
