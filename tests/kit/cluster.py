"""Real nodes as child processes on loopback, and an HTTP target that records requests."""

from __future__ import annotations

import atexit
import contextlib
import itertools
import json
import os
import signal
import socket
import subprocess
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import cache
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar

import httpx

from tests.kit.forks import Forked, Forks

if TYPE_CHECKING:
    from tests.kit.worker_forks import Relay

SERVE = ("app.cli.serve",)
FORKABLE = frozenset({*SERVE, "tests.kit.future_node", "tests.cluster.faulty_node"})
"""Node programs that behave the same if the node's modules are imported before they start."""
ROOT = Path(__file__).resolve().parents[2]

PATIENCE_S = 240.0
"""Default wait timeout in seconds. It is generous, to allow for a busy machine."""

PORT_BLOCK = 500

HTTP = httpx.Client(verify=False, trust_env=False, limits=httpx.Limits(max_keepalive_connections=0))
"""Shared client without keep-alive (nodes restart) or per-call certificate loading."""


def free_ports(count: int) -> list[int]:
    """Return unused loopback ports.

    They come from a block that this process has reserved, so no parallel test takes the port of a
    server that has not started yet or that is restarting.
    """
    available: list[int] = []
    _, ports = _reserve_ports()
    while len(available) < count:
        port = next(ports)
        with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", port)):
            available.append(port)
    return available


@cache
def _reserve_ports() -> tuple[socket.socket, Iterator[int]]:
    """Reserve a block of ports below the kernel's ephemeral range by holding its first port."""
    for first in range(10_000, 32_000, PORT_BLOCK):
        with contextlib.suppress(OSError):
            holder = socket.create_server(("127.0.0.1", first))
            atexit.register(holder.close)
            return holder, itertools.cycle(range(first + 1, first + PORT_BLOCK))
    raise OSError("other test processes have reserved every block of ports")


def wait_for(condition: Callable[[], Any], seconds: float = PATIENCE_S, what: str = "") -> Any:
    """Poll `condition` and return its first true result. Raises AssertionError after `seconds`.

    Polling slows down as the wait grows, to leave the CPU to whatever is being waited for. It slows
    down further for a condition that takes long to evaluate.
    """
    start = time.monotonic()
    while (waited := time.monotonic() - start) < seconds:
        if result := condition():
            return result
        took = time.monotonic() - start - waited
        time.sleep(min(0.01 + waited / 10, max(0.2, 10 * took), 1.0))
    raise AssertionError(f"not within {seconds} s: {what or condition}")


@dataclass(frozen=True)
class Arrival:
    """One request that reached the target."""

    at: float
    path: str
    key: str
    scheduled: str
    attempt: str


class Target:
    """An HTTP server that records each request and responds after `takes_s` seconds.

    It responds 500 to as many requests for a path as `failures` says, and 200 otherwise.
    """

    def __init__(self, port: int = 0, host: str = "127.0.0.1") -> None:
        arrivals = self.arrivals = []  # type: list[Arrival]
        self.takes_s = 0.0
        self.may_respond = threading.Event()
        self.may_respond.set()
        self.failures = Counter[str]()
        target = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_POST(self) -> None:
                self.rfile.read(int(self.headers.get("Content-Length") or 0))
                head = self.headers
                arrivals.append(
                    Arrival(
                        time.time(),
                        self.path,
                        head["Idempotency-Key"],
                        head["X-Chronos-Scheduled-Time"],
                        head["X-Chronos-Attempt"],
                    )
                )
                time.sleep(target.takes_s)
                target.may_respond.wait(PATIENCE_S)
                path = self.path.partition("?")[0]
                fails = target.failures[path] > 0
                target.failures[path] -= fails
                if path == "/see-other":
                    self.send_response(303)
                    self.send_header("Location", "/result")
                else:
                    self.send_response(500 if fails else 200)
                self.send_header("Content-Length", "2")
                self.end_headers()
                self.wfile.write(b"ok")

            do_GET = do_POST  # noqa: N815  # the name that http.server looks for

            def log_message(self, *_: object) -> None:
                pass

        class Server(ThreadingHTTPServer):
            daemon_threads = True
            request_queue_size = 1024  # a burst must not overflow the listener's backlog

            def handle_error(self, request: object, client_address: object) -> None:
                """Ignore errors, because killed nodes are expected to leave broken pipes."""

        self.server = Server((host, port), Handler)
        self.url = f"http://{host}:{self.server.server_address[1]}"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def close(self) -> None:
        self.server.shutdown()
        self.server.server_close()


@dataclass
class Node:
    """One `chronos serve` process."""

    forks: ClassVar[Forks | None] = None
    """Fork server for fast starts. None outside of tests, where nodes start normally."""

    environment: ClassVar[dict[str, str]] = {}
    """Variables added for every node that is forked."""

    worker_relay: ClassVar[Relay | None] = None
    """Starts the SQL and task workers of forked nodes. With None, they start normally."""

    name: str
    data_dir: Path
    http: str
    raft: str
    peers: list[str] = field(default_factory=list)
    process: subprocess.Popen[bytes] | Forked | None = None
    program: tuple[str, ...] = SERVE
    """The module to run, followed by arguments that precede those of `serve`."""
    flags: tuple[str, ...] = ()
    settings: dict[str, Any] = field(default_factory=dict)
    """Overrides for the `cluster.raft` settings."""
    source: Path = ROOT
    """The source tree that the node runs from."""
    has_own_session: bool = False
    """Linux shares the CPU by session, so this keeps a test's other processes from starving it."""

    @property
    def url(self) -> str:
        return f"http://{self.http}"

    @property
    def pid(self) -> int | None:
        return self.process.pid if self.process else None

    def start(self) -> Node:
        module, *command = self.program
        command += ["--node-id", self.name]
        command += ["--data-dir", str(self.data_dir), "--http", self.http, "--raft", self.raft]
        command += self.flags
        for peer in self.peers:
            command += ["--peer", peer]
        self.data_dir.mkdir(parents=True, exist_ok=True)
        if self.settings:
            config = self.data_dir.with_suffix(".yaml")
            config.write_text(json.dumps({"cluster": {"raft": self.settings}}))
            command += ["--config", str(config)]
        with (self.data_dir / "node.log").open("ab") as log:
            if (
                self.forks
                and module in FORKABLE
                and self.source == ROOT
                and not self.has_own_session
            ):
                relay = self.worker_relay.variables() if self.worker_relay else {}
                self.process = self.forks.start(module, command, log, **self.environment, **relay)
            else:
                command = [sys.executable, "-m", module, *command]
                self.process = subprocess.Popen(
                    command,
                    cwd=self.source,
                    stdout=log,
                    stderr=log,
                    start_new_session=self.has_own_session,
                )
        return self

    def kill(self) -> None:
        """Kill the node with SIGKILL."""
        assert self.process is not None
        os.kill(self.process.pid, signal.SIGKILL)
        self.process.wait()
        self.process = None

    def stop(self) -> int:
        """Stop the node with SIGTERM and return its exit code."""
        if self.process is None:
            return 0
        self.process.terminate()
        try:
            code = self.process.wait(PATIENCE_S)
        except subprocess.TimeoutExpired:
            self.process.kill()
            code = self.process.wait()
        self.process = None
        return code

    def request(self, method: str, path: str, **how: Any) -> Any:
        """Return the `data` of a response, or raise AssertionError with an error response.

        Retries while the node responds with NO_LEADER.
        """

        def answered() -> httpx.Response | None:
            reply = HTTP.request(method, self.url + path, timeout=PATIENCE_S, **how)
            waits = reply.status_code == 503 and reply.json()["error"]["code"] == "NO_LEADER"
            return None if waits else reply

        response = wait_for(answered, what=f"{self.name} knows a leader")
        assert response.status_code < 300, response.text
        return response.json()["data"]

    def healthy(self) -> bool:
        try:
            return HTTP.get(f"{self.url}/health", timeout=10).status_code == 200
        except httpx.HTTPError:
            return False

    def status(self) -> dict[str, Any]:
        data: dict[str, Any] = self.request("GET", "/api/v1/cluster/status")
        return data

    def executions(self) -> list[dict[str, Any]]:
        """Return all executions, sorted by ID."""
        rows: list[dict[str, Any]] = []
        cursor: str | None = ""
        while cursor is not None:
            after = f"&cursor={cursor}" if cursor else ""
            page = self.request("GET", f"/api/v1/executions?limit=1000{after}")
            rows += page["executions"]
            cursor = page["next_cursor"]
        return sorted(rows, key=lambda row: str(row["id"]))

    def log(self) -> str:
        return (self.data_dir / "node.log").read_text(errors="replace")


class Cluster:
    """Nodes that form one Raft group."""

    def __init__(self, folder: Path, count: int, program: tuple[str, ...] = SERVE, **settings: Any):
        ports = free_ports(2 * count)
        rafts = [f"127.0.0.1:{port}" for port in ports[count:]]
        self.nodes = [
            Node(
                f"n{k + 1}",
                folder / f"n{k + 1}",
                f"127.0.0.1:{ports[k]}",
                rafts[k],
                [raft for raft in rafts if raft != rafts[k]] if count > 1 else [],
                program=program,
                settings=settings,
            )
            for k in range(count)
        ]

    def start(self) -> Cluster:
        for node in self.nodes:
            node.start()
        for node in self.nodes:
            wait_for(node.healthy, what=f"{node.name} is healthy: {node.data_dir}")
        self.leader()
        return self

    def stop(self) -> None:
        """Stop all nodes at once, since each would otherwise wait for a majority."""
        for node in self.up():
            assert node.process is not None
            node.process.terminate()
        for node in self.nodes:
            node.stop()

    def up(self) -> list[Node]:
        return [node for node in self.nodes if node.process is not None]

    def leader(self) -> Node:
        """Wait for a leader and return it."""

        def find() -> Node | None:
            for node in self.up():
                try:
                    if node.status()["is_leader"]:
                        return node
                except httpx.HTTPError, AssertionError, json.JSONDecodeError:
                    continue
            return None

        elected: Node = wait_for(find, what="a leader")
        return elected

    def settled(self) -> bool:
        """Return whether all running nodes have applied and stored the same entries."""
        marks = [node.status() for node in self.up()]
        return len({mark["applied_index"] for mark in marks}) == 1 and all(
            mark["history"]["lag_entries"] == 0 and not mark["history"]["backfilling"]
            for mark in marks
        )

    def followers(self) -> list[Node]:
        leader = self.leader()
        return [node for node in self.up() if node is not leader]


@contextmanager
def cluster(
    folder: Path, count: int, program: tuple[str, ...] = SERVE, **settings: Any
) -> Iterator[Cluster]:
    """Start a cluster, and stop it on exit."""
    nodes = Cluster(folder, count, program, **settings)
    try:
        yield nodes.start()
    finally:
        nodes.stop()


@contextmanager
def target() -> Iterator[Target]:
    """Start a target, and close it on exit."""
    server = Target()
    try:
        yield server
    finally:
        server.close()


def job(name: str, url: str, **fields: Any) -> dict[str, Any]:
    """Return the document of an enabled job that posts to `url` every second."""
    return {
        "name": name,
        "schedule": "@every 1s",
        "webhook": {"url": url, "method": "POST", "body": "{}"},
        "enabled": True,
        **fields,
    }
