"""Kills the controller of injected faults at random, and checks they expire within 5 s.

In `python -m tests.torture.experimenter --rounds 1000 --clusters 2`, each node has its own
controller process, which renews a fault until it is killed. With `--leaders`, experiments are
started through the API and the leader is killed. `--bare 100` uses that many bare fault injectors
instead of nodes, which makes thousands of kills feasible.
"""

from __future__ import annotations

import argparse
import contextlib
import itertools
import multiprocessing
import os
import random
import signal
import sys
import tempfile
import threading
import time
from collections import Counter
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import httpx
import msgspec

from app.config.component_settings import peer_tokens
from app.features.chaos.fault_injector import NodeFaultInjector
from app.features.chaos.faults import FaultHooks, FaultOrder
from app.features.chaos.resource_load import StressProcesses
from engine.core.clock import SystemClock
from engine.core.expiring import ExpiringValue
from engine.core.skewed_clock import SkewedClock
from engine.raft.pysync.links import LinkFault
from tests.kit.cluster import HTTP, Cluster, Node, job, target, wait_for

GONE_S = 5.0
RENEW_INTERVAL_S = 1.0
SECRET = "thirty-two random characters !!!"
RENEWED_FAULTS = ("partition", "latency", "clock", "disk-full", "disk-slow", "cpu", "memory")
COSTS_NODE = ("partition", "latency", "clock")
"""Faults that cost a node. If the leader dies too, there is no majority to renew them."""


def order(url: str, token: str, fault: str, peers: list[str]) -> None:
    """Renew a fault forever, as a leader does while an experiment runs."""
    while True:
        document = {
            "experiment": "default/torture",
            "fault": fault,
            "peers": peers,
            "percent": 1,
            "delay_us": 200_000,
            "given_us": time.time_ns() // 1000,
        }
        with contextlib.suppress(httpx.HTTPError):
            headers = {"X-Chronos-Peer": token}
            path = f"{url}/internal/faults"
            HTTP.post(path, json=document, headers=headers, timeout=5).raise_for_status()
        time.sleep(RENEW_INTERVAL_S)


def is_disturbed(node: Node) -> bool:
    """Return whether a node reports a fault, has a stress process or does not respond."""
    try:
        response = HTTP.get(f"{node.url}/api/v1/cluster/status", timeout=30)
        alarms = response.json()["data"]["alarms"]
    except httpx.HTTPError, KeyError, ValueError:
        return True
    return any("is injecting a fault" in alarm for alarm in alarms) or has_burden(node)


def has_burden(node: Node) -> bool:
    for stat in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            parent = int(stat.read_text().rpartition(")")[2].split()[1])
            # A process that has exited has no command line.
            line = stat.with_name("cmdline").read_bytes() if parent == node.pid else b""
            if b"app.features.chaos.resource_load" in line:
                return True
    return False


def lived_s(node: Node, killed: float) -> float:
    """Return the seconds from the kill until the fault was last observed."""
    last = 0.0
    while True:
        polled = time.monotonic()
        if not is_disturbed(node):
            return last
        last = polled - killed
        if last > 60:
            return last
        time.sleep(0.02)


class Tally:
    """The results of all rounds."""

    def __init__(self, rounds: int, minutes: float) -> None:
        self.end = time.monotonic() + 60 * minutes
        self.left = itertools.count()
        self.rounds = rounds
        self.acted: Counter[str] = Counter()
        self.lived: list[float] = []

    def more(self) -> bool:
        return next(self.left) < self.rounds and time.monotonic() < self.end

    def note(self, kind: str, lived: float) -> None:
        self.acted[kind] += 1
        self.lived.append(lived)
        if lived > GONE_S:
            say(f"{kind} was still there {lived:.2f} s later")
        if len(self.lived) % 50 == 0:
            say(self.words())

    def words(self) -> str:
        late = sum(lived > GONE_S for lived in self.lived)
        acted = ", ".join(f"{count} {name}" for name, count in self.acted.most_common())
        return (
            f"{len(self.lived)} killed, {late} faults outlived {GONE_S:g} s, "
            f"the longest lived {max(self.lived, default=0):.2f} s; {acted}"
        )


def kill_controllers(node: Node, tally: Tally, dice: random.Random) -> None:
    """Repeatedly start a fault controller and kill it at a random moment."""
    (token,) = peer_tokens(SECRET)
    context: Any = multiprocessing.get_context("forkserver")
    while tally.more():
        kind = dice.choice(RENEWED_FAULTS)
        process = context.Process(target=order, args=(node.url, token, kind, node.peers))
        process.start()
        wait_for(lambda: is_disturbed(node), what=f"{kind} acts")
        time.sleep(dice.uniform(0, 2 * RENEW_INTERVAL_S))  # at any moment between two renewals
        os.kill(process.pid, signal.SIGKILL)
        killed = time.monotonic()
        process.join()
        tally.note(kind, lived_s(node, killed))


class BareInjector:
    """A node's fault injector on its own, behind a minimal HTTP server."""

    def __init__(self) -> None:
        clock = SkewedClock(SystemClock())
        disk, silence, links = (
            ExpiringValue[float](),
            ExpiringValue[bool](),
            ExpiringValue[LinkFault](),
        )
        self.seams = FaultHooks(
            links=links,
            silence=silence,
            ahead_us=clock.ahead_us,
            write_s=disk,
            stress=StressProcesses(),
            hand_over=lambda: None,
        )
        disturbed = NodeFaultInjector(self.seams, SystemClock())

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"]))
                disturbed.apply_order(msgspec.json.decode(body, type=FaultOrder))
                self.send_response(200)
                self.end_headers()

            def log_message(self, *_: object) -> None:
                pass

        class Server(ThreadingHTTPServer):
            daemon_threads = True

            def handle_error(self, request: object, client_address: object) -> None:
                """Ignore the broken pipes that killed clients leave."""

        server = Server(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{server.server_address[1]}"
        threading.Thread(target=server.serve_forever, daemon=True).start()

    def is_disturbed(self) -> bool:
        seams = self.seams
        hooks = (seams.links, seams.silence, seams.ahead_us, seams.write_s)
        return any(hook.value is not None for hook in hooks)


def kill_bare_controllers(bare: BareInjector, tally: Tally, dice: random.Random) -> None:
    """Like `kill_controllers`, but sometimes kill a controller before its first request."""
    context: Any = multiprocessing.get_context("forkserver")
    while tally.more():
        kind = dice.choice(RENEWED_FAULTS[:5])
        process = context.Process(target=order, args=(bare.url, "", kind, ["10.0.0.2:1"]))
        process.start()
        if dice.random() < 0.9:
            wait_for(bare.is_disturbed, what=f"{kind} acts")
        time.sleep(dice.uniform(0, 2 * RENEW_INTERVAL_S))
        os.kill(process.pid, signal.SIGKILL)
        killed, lived = time.monotonic(), 0.0
        process.join()
        while (polled := time.monotonic()) < killed + GONE_S + 1:
            lived = polled - killed if bare.is_disturbed() else lived
            time.sleep(0.05)
        tally.note(kind, lived)


def is_whole(node: Node) -> bool:
    return all(row["connected"] for row in node.status()["nodes"])


def kill_leaders(cluster: Cluster, tally: Tally, dice: random.Random) -> None:
    """Repeatedly start an experiment, then kill and restart the leader that controls it."""
    while tally.more():
        wait_for(lambda: is_whole(cluster.leader()), what="all links")
        leader, victim = cluster.leader(), dice.choice(cluster.followers())
        kind, name = dice.choice(COSTS_NODE), f"e{time.monotonic_ns()}"
        document = {"name": name, "fault": kind, "node": victim.name, "duration": "10m"}
        document |= {"failed": 100, "lateness": "1h", "delay": "200ms"}
        leader.request("POST", "/api/v1/experiments", json=document)
        leader.request("POST", f"/api/v1/experiments/{name}/-/run", json={})
        wait_for(partial(is_disturbed, victim), what=f"{kind} acts")
        time.sleep(dice.uniform(0, 2 * RENEW_INTERVAL_S))
        leader.kill()
        tally.note(kind, lived_s(victim, time.monotonic()))
        leader.start()
        wait_for(leader.healthy, what="it is back")


def say(line: str) -> None:
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=1_000)
    parser.add_argument("--minutes", type=float, default=60, help="no round begins later")
    parser.add_argument("--clusters", type=int, default=2)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--bare", type=int, default=0)
    parser.add_argument("--leaders", action="store_true")
    options = parser.parse_args()
    # Otherwise each controller process would import these again.
    multiprocessing.get_context("forkserver").set_forkserver_preload(
        ["app.features.chaos.fault_injector", "tests.kit.cluster"]
    )
    tally, dice = Tally(options.rounds, options.minutes), random.Random(options.seed)
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        sink = stack.enter_context(target())
        threads = [
            threading.Thread(
                target=kill_bare_controllers,
                args=(BareInjector(), tally, random.Random(dice.random())),
                daemon=True,
            )
            for _ in range(options.bare)
        ]
        for number in range(0 if options.bare else options.clusters):
            cluster = Cluster(folder / str(number), 3, secret=SECRET).start()
            stack.callback(cluster.stop)
            beat = job("beat", sink.url, concurrency="allow")
            cluster.leader().request("POST", "/api/v1/jobs", json=beat)
            work = [(kill_leaders, cluster)] if options.leaders else []
            for act, subject in work or [(kill_controllers, node) for node in cluster.nodes]:
                rng = random.Random(dice.random())
                threads.append(
                    threading.Thread(target=act, args=(subject, tally, rng), daemon=True)
                )
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
    say(tally.words())
    return int(any(lived > GONE_S for lived in tally.lived))


if __name__ == "__main__":
    raise SystemExit(main())
