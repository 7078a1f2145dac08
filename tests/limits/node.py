"""A real node with two teams: `greedy` reaches limits, and `quiet` must not notice."""

from __future__ import annotations

import itertools
import re
import resource
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import httpx

from tests.cluster.two_teams.setup import guarded_cluster
from tests.kit.access import ADMIN, bearer
from tests.kit.cluster import HTTP, PATIENCE_S, Node, Target, target, wait_for

MEMORY_CAP = 1 << 30


class SharedNode:
    """Sends requests as `greedy`, unless `by` is `quiet`, `root` or `anonymous`."""

    def __init__(self, node: Node, server: Target):
        self.node, self.server, self._numbers = node, server, itertools.count()
        self._keys = {"root": bearer(ADMIN), "anonymous": {}}
        for team in ("greedy", "quiet"):
            self.add_key(team, team)
        job = self.job(name="job", namespace="quiet", webhook={"url": f"{server.url}/quiet"})
        self.ok("jobs", job | {"enabled": True}, by="quiet")
        trigger = {"name": "orders", "namespace": "quiet", "job": "job", "event_types": ["order"]}
        self.ok("triggers", trigger, by="quiet")

    def add_key(self, name: str, namespace: str) -> str:
        key = {"name": name, "roles": ["admin"], "namespaces": [namespace]}
        created = self.node.request("POST", "/api/v1/keys", json=key, headers=bearer(ADMIN))
        self._keys[name] = bearer(created["secret"])
        return name

    def send(
        self, path: str, body: Any = None, by="greedy", method="POST", media="json", **headers
    ):
        """Send a document as JSON, or text, bytes or chunks as they are."""
        url = self.node.url + (path if path.startswith("/") else f"/api/v1/{path}")
        content = {"json" if isinstance(body, dict | list) else "content": body}
        headers |= self._keys[by] | {"Content-Type": f"application/{media}"}
        return HTTP.request(method, url, headers=headers, timeout=PATIENCE_S, **content)

    def get(self, path: str) -> httpx.Response:
        return self.send(path, method="GET")

    def ok(self, path: str, body: Any = None, **options: Any) -> Any:
        response = self.send(path, body, **options)
        assert response.is_success, response.text[:1_000]
        return response.json()["data"]

    def name(self) -> str:
        return f"n{next(self._numbers)}"

    def named(self, **fields: Any) -> dict[str, Any]:
        return {"name": self.name(), "namespace": "greedy"} | fields

    def job(self, **fields: Any) -> dict[str, Any]:
        usual = {"schedule": "@yearly", "concurrency": "allow", "webhook": {"url": self.server.url}}
        job = self.named(**usual) | fields
        return {key: value for key, value in job.items() if value is not None}

    def new_job(self, **fields: Any) -> str:
        return self.ok("jobs", self.job(enabled=True, **fields))["id"]

    def assert_quiet_team_works(self) -> None:
        """Run the other team's job by hand and by an event, and query its history."""

        def arrivals() -> int:
            return sum(arrival.path == "/quiet" for arrival in self.server.arrivals)

        before = arrivals()
        self.ok("jobs/quiet/job/trigger", by="quiet")
        self.ok("events", {"type": "order", "data": {}}, by="quiet")
        wait_for(lambda: arrivals() == before + 2, what="both runs of the other team arrive")
        assert self.ok("sql", {"sql": "SELECT count(*) FROM executions"}, by="quiet")["rows"]

    def take_peak_memory(self) -> int:
        """Return the node's peak resident memory in bytes since the last call."""
        process = Path(f"/proc/{self.node.pid}")
        (kibibytes,) = re.findall(r"VmHWM:\s+(\d+)", (process / "status").read_text())
        (process / "clear_refs").write_text("5")
        return int(kibibytes) << 10


@contextmanager
def shared_node(folder: Path) -> Iterator[SharedNode]:
    with target() as server, guarded_cluster(folder, 1) as cluster:
        (node,) = cluster.nodes
        # This only protects the machine: it also counts memory that is reserved and never used.
        resource.prlimit(node.pid, resource.RLIMIT_DATA, (4 * MEMORY_CAP, 4 * MEMORY_CAP))
        yield SharedNode(node, server)
