"""Canary strings, and a mock server that records which of them reach it."""

from __future__ import annotations

import json
import threading
from collections.abc import Iterable
from functools import cache
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import NamedTuple

from tests.kit.cluster import wait_for
from tests.kit.leaks import Secrets


class Canaries:
    """The strings that mark a team's data. Calling it returns the canary for a purpose.

    Attributes:
        readable: what the team's members may read, including the IDs of its jobs and runs.
        secret: what no user may read.
    """

    def __init__(self, team: str):
        self._team = team
        self.readable: set[str] = set()
        self.secret: set[str] = set()

    def __call__(self, purpose: str, *, is_secret: bool = False) -> str:
        text = f"{self._team}-{purpose}-canary"
        (self.secret if is_secret else self.readable).add(text)
        return text

    @property
    def all(self) -> set[str]:
        return self.readable | self.secret


def find(canaries: Iterable[str], data: bytes) -> list[str]:
    """Excerpts around the canaries in `data`, also in Base64, archives and PDFs."""
    return _detector(frozenset(canaries)).within(data)


@cache
def _detector(canaries: frozenset[str]) -> Secrets:
    return Secrets(*canaries)


class Arrival(NamedTuple):
    """A request that reached a mock server. `text` has its path, headers and body."""

    path: str
    text: str


class MockServer:
    """The target of a team's jobs, channels and subscriptions.

    It echoes the request's credentials, and fails below `/fail`.

    Attributes:
        result: is part of each response.
    """

    def __init__(self, result: str):
        self.result = result
        self.arrivals: list[Arrival] = []
        mock = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers.get("Content-Length") or 0)).decode()
                mock.arrivals.append(Arrival(self.path, f"{self.path}\n{self.headers}{body}"))
                echo = [self.headers["Authorization"], self.headers["X-Vault"]]
                response = json.dumps({"result": mock.result, "echo": echo}).encode()
                self.send_response(400 if self.path.startswith("/fail") else 200)
                self.send_header("Content-Type", "application/json")
                self.send_header("Content-Length", str(len(response)))
                self.end_headers()
                self.wfile.write(response)

            do_GET = do_POST  # noqa: N815  # the name that http.server looks for

            def log_message(self, *_: object) -> None:
                pass

        self._server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self._server.daemon_threads = True
        self.url = f"http://127.0.0.1:{self._server.server_port}"
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()

    def received(self, path: str = "/") -> str:
        """All requests to the paths that begin with `path`."""
        return "\n".join(
            text for request_path, text in self.arrivals if request_path.startswith(path)
        )

    def count(self, path: str) -> int:
        return sum(request_path.startswith(path) for request_path, _ in self.arrivals)

    def wait_for(self, path: str, text: str) -> None:
        wait_for(lambda: text in self.received(path), what=f"{text} arrives at {path}")

    def close(self) -> None:
        self._server.shutdown()
        self._server.server_close()
