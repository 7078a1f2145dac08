"""Test target for Cloud Run jobs."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any
from unittest.mock import patch

from engine.dispatch.credentials.grants import GOOGLE_SCOPE
from engine.dispatch.remote import reconciler
from engine.model.connection import Connection
from tests.contract.targets import SECRET, ReceivedIds
from tests.kit.certificates import Authority
from tests.kit.cluster import free_ports
from tests.kit.servers.cloudrun import LOCATION, CloudRun
from tests.kit.servers.clouds import Clouds


class CloudRunTarget:
    def __init__(self, folder: Path):
        self.clouds = Clouds()
        self._authority = Authority(folder)
        self.server = CloudRun(self._knows)
        self._secured = CloudRun(self._knows, self._authority.issue("server"))

    def _knows(self, token: str) -> bool:
        return token == SECRET or token in self.clouds.tokens

    @property
    def seen(self) -> ReceivedIds:
        servers = self.server, self._secured
        run_ids = [
            server.variables(execution)["CHRONOS_EXECUTION_ID"]
            for server in servers
            for execution in list(server.executions.values())
        ]
        return ReceivedIds(run_ids, lambda: [server.executions.clear() for server in servers])

    def kept(self) -> list[str]:
        return self.seen

    def kill(self) -> None:
        self.server.stop()

    def revive(self) -> None:
        self.server.start()

    def close(self) -> None:
        for server in (self.server, self._secured, self.clouds):
            server.stop()

    def good(self) -> dict[str, Any]:
        return self.job("good")

    def refusing(self) -> dict[str, Any]:
        return self.job("broken")

    def silent(self) -> dict[str, Any]:
        return self.job("endless")

    def absent(self) -> dict[str, Any]:
        return self.job("good", url=f"http://:${{secret:a}}@127.0.0.1:{free_ports(1)[0]}")

    def untrusted(self) -> dict[str, Any]:
        return self.job("good", url=f"https://:${{secret:a}}@127.0.0.1:{self._secured.port}")

    def connected(self) -> tuple[dict[str, Any], Connection]:
        url, ca = f"https://127.0.0.1:{self._secured.port}", self._authority.file.read_text()
        auth = {"auth": "google", "scope": GOOGLE_SCOPE}
        server = Connection(url, password=self.clouds.account(), ca=ca, **auth)
        return self.job("good", url="", connection="it"), server

    def tried(self) -> list[tuple[dict[str, Any], str]]:
        address = f"127.0.0.1:{self.server.port}"
        return [
            (self.job("good", args=["--month", "1"], env={"MONTH": "1"}, container="main"), ""),
            (self.job("broken", tasks=60), "task 59 failed: exit code 3: The container exited"),
            (self.job("deaf"), ""),
            (self.job("nothing"), "HTTP 404: Resource 'nothing' of kind 'JOB' does not exist"),
            (
                self.job("good", url=f"http://:Bearer%20${{secret:a}}@{address}"),
                "HTTP 401: Request had",
            ),
            (self.job("good", url=f"http://{address}"), "has no Google credentials"),
        ]

    def secretive(self) -> dict[str, Any]:
        return self.job("good")

    def job(self, name: str, **more: Any) -> dict[str, Any]:
        """Return a partial job that runs the named Cloud Run job."""
        url = f"http://:${{secret:a}}@127.0.0.1:{self.server.port}"
        options = {"url": url, "job": f"{LOCATION}/jobs/{name}", **more}
        return {"webhook": None, "dispatch": {"type": "cloudrun", "cloudrun": options}}


@contextmanager
def target(folder: Path) -> Iterator[CloudRunTarget]:
    instance = CloudRunTarget(folder)
    try:
        with patch.object(reconciler, "UNREACHABLE_S", 1.0):  # tests wait for this timeout
            yield instance
    finally:
        instance.close()
