"""A REST API client that sends its requests to the nodes in rotation."""

from __future__ import annotations

import itertools
from collections.abc import Sequence
from typing import Any

import httpx

from tests.kit.access import bearer
from tests.kit.cluster import Node, wait_for

OPEN_STATUSES = ("pending", "running")


class User:
    """A user or program with an API key. Paths without a leading slash are below `/api/v1/`."""

    def __init__(self, name: str, key: str, nodes: Sequence[Node], http: httpx.Client):
        self.name, self.key = name, key
        self.headers = bearer(key)
        self._nodes = itertools.cycle(nodes)
        self._http = http

    def next_node(self) -> Node:
        return next(self._nodes)

    def send(
        self, method: str, path: str, body: Any = None, node: Node | None = None
    ) -> httpx.Response:
        """Send a request and return the response, retrying while the cluster is unavailable."""
        url = (node or self.next_node()).url + (path if path[0] == "/" else f"/api/v1/{path}")
        content = {"content" if isinstance(body, bytes) else "json": body}

        def attempt() -> httpx.Response | None:
            response = self._http.request(method, url, headers=self.headers, **content)
            return None if response.status_code == 503 else response

        response: httpx.Response = wait_for(attempt, what=f"{method} {url} is served")
        return response

    def call(self, method: str, path: str, body: Any = None, node: Node | None = None) -> Any:
        """The data of a request that must succeed. It sees all earlier writes on any node."""
        path += f"{'&' if '?' in path else '?'}consistency=linearizable"
        response = self.send(method, path, body, node)
        assert response.is_success, f"{self.name}: {method} {path}: {response.text}"
        return response.json()["data"]

    def get(self, path: str, node: Node | None = None) -> Any:
        return self.call("GET", path, node=node)

    def post(self, path: str, body: Any = None) -> Any:
        return self.call("POST", path, body)

    def apply(self, *documents: dict[str, Any]) -> None:
        self.post("apply", {"documents": documents})

    def start(self, job: str) -> str:
        """Start a run, and return its ID."""
        return str(self.post(f"jobs/{job}/trigger", {})["id"])

    def run(self, job: str) -> Any:
        """Start a run, and return it once it has ended."""
        return self.wait_for_run(self.start(job))

    def wait_for_run(self, run_id: str) -> Any:
        return wait_for(
            lambda: (
                (run := self.get(f"executions/{run_id}"))["status"] not in OPEN_STATUSES and run
            ),
            what=f"the run {run_id} ends",
        )
