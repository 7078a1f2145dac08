"""Test target for AWS Lambda, which really runs the functions."""  # noqa: N999  # named for its protocol

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from engine.model.connection import Connection
from tests.contract.targets import LARGE, ReceivedIds
from tests.kit.certificates import Authority
from tests.kit.cluster import free_ports
from tests.kit.servers.ministack import ARN, KEY, REGION, SECRET, Ministack

CODE = f"""
import os, time

def note(event):
    with open(os.environ["SEEN"], "a") as file:
        file.write(event["id"] + "\\n")

def good(event, context):
    note(event)
    print("counted")
    return event.get("data")

def broken(event, context):
    note(event)
    raise ValueError("no such month")

def slow(event, context):
    note(event)
    time.sleep(60)

def wordy(event, context):
    note(event)
    return "x" * {LARGE}
"""


FUNCTIONS = (
    ("good", "good", None),
    ("broken", "broken", None),
    ("slow", "slow", None),
    ("wordy", "wordy", None),
    ("queued", "good", 4),
    ("full", "good", 0),
)
"""The name, handler and concurrency limit of each function."""


class LambdaTarget:
    def __init__(self, folder: Path):
        self._file = folder / "seen"
        self._authority = Authority(folder / "tls")
        self.server = Ministack(folder / "server", self._authority.issue("server"))
        self.revive()

    @property
    def seen(self) -> ReceivedIds:
        run_ids = self._file.read_text().split() if self._file.exists() else ()
        return ReceivedIds(run_ids, lambda: self._file.write_text(""))

    def kill(self) -> None:
        self.server.stop()

    def revive(self) -> None:
        self.server.start()
        for name, handler, at_once in FUNCTIONS:
            self.server.add_function(name, CODE, handler, at_once, SEEN=str(self._file))

    def good(self) -> dict[str, Any]:
        return self.job("queued", wait=False)

    def refusing(self) -> dict[str, Any]:
        return self.job("broken")

    def silent(self) -> dict[str, Any]:
        return self.job("slow")

    def talkative(self) -> dict[str, Any]:
        return self.job("wordy")

    def absent(self) -> dict[str, Any]:
        return self.job("good", url=self._url("http", free_ports(1)[0]))

    def untrusted(self) -> dict[str, Any]:
        return self.job("good", url=self._url("https", self.server.secured))

    def connected(self) -> tuple[dict[str, Any], Connection]:
        url = f"https://127.0.0.1:{self.server.secured}"
        auth = {"auth": "aws", "scope": f"{REGION}/lambda"}
        server = Connection(url, KEY, SECRET, self._authority.file.read_text(), **auth)
        return self.job("good", url="", connection="it", function="good"), server

    def tried(self) -> list[tuple[dict[str, Any], str]]:
        url = self._url("http", self.server.port)
        return [
            (self.job("good", body='{"month": 1}', headers={"Tenant": "a"}), ""),
            (self.job("good:$LATEST"), ""),
            (self.job("broken"), "no such month"),
            (self.job("nothing"), "ResourceNotFoundException: Function not found"),
            (self.job("good:nothing"), "ResourceNotFoundException"),
            (self.job("full"), "Rate Exceeded"),
            (self.job("good", function="good"), "cannot determine the AWS region and service"),
            (self.job("good", url=url.replace(KEY, "OTHER")), "The security token"),
            (self.job("good", url=f"http://127.0.0.1:{self.server.port}"), "no access key"),
            (self.job("good", url=f"{url},127.0.0.1"), "several hosts"),
        ]

    def secretive(self) -> dict[str, Any]:
        return self.job("good", body='{"token": "${secret:a}"}', headers={"Key": "${secret:a}"})

    def job(self, name: str, **more: Any) -> dict[str, Any]:
        """Return a partial job that invokes a function with a CloudEvent about the run."""
        options = {
            "url": self._url("http", self.server.port),
            "function": ARN + name,
            "cloudevent": {"mode": "structured"},
            **more,
        }
        return {"webhook": None, "dispatch": {"type": "lambda", "lambda": options}}

    def _url(self, scheme: str, port: int) -> str:
        return f"{scheme}://{KEY}:${{secret:a}}@127.0.0.1:{port}"


@contextmanager
def target(folder: Path) -> Iterator[LambdaTarget]:
    instance = LambdaTarget(folder)
    try:
        yield instance
    finally:
        instance.kill()
