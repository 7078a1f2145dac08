"""Kills whoever orders faults, at random moments: none may be there 5 s later.

`python -m tests.torture.experimenter --rounds 1000 --clusters 2`: each node of these clusters has
an experimenter of its own, a process that orders a fault again and again until it is killed. With
`--leaders`, experiments are begun as people begin them, and it is the leader that is killed. With
`--bare 100` so many nodes are no more than what obeys orders: it is how to kill thousands.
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
from types import SimpleNamespace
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
AGAIN_S = 1.0
SECRET = "thirty-two random characters !!!"
LASTING = ("partition", "latency", "clock", "disk-full", "disk-slow", "cpu", "memory")
COSTS_NODE = ("partition", "latency", "clock")
"""With the leader gone, too, no majority would be left: nobody goes on with these."""


def order(url: str, token: str, fault: str, peers: list[str]) -> None:
    """What a leader does for as long as an experiment runs."""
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
        time.sleep(AGAIN_S)


def is_disturbed(node: Node) -> bool:
    """By its own word, or by what uses up its machine; whoever does not answer is."""
    try:
        answer = HTTP.get(f"{node.url}/api/v1/cluster/status", timeout=30)
        alarms = answer.json()["data"]["alarms"]
    except (httpx.HTTPError, KeyError, ValueError):
        return True
    return any("injects a fault into this node" in one for one in alarms) or has_burden(node)


def has_burden(node: Node) -> bool:
    for stat in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            parent = int(stat.read_text().rpartition(")")[2].split()[1])
            # One that has ended has no command line.
            line = stat.with_name("cmdline").read_bytes() if parent == node.pid else b""
            if b"app.features.chaos.resource_load" in line:
                return True
    return False


def lived_s(node: Node, killed: float) -> float:
    """Until when a fault was surely there: when it was last asked for and found, after the kill."""
    last = 0.0
    while True:
        asked = time.monotonic()
        if not is_disturbed(node):
            return last
        last = asked - killed
        if last > 60:
            return last
        time.sleep(0.02)


class Tally:
    """What came of it."""

    def __init__(self, rounds: int, minutes: float) -> None:
        self.end = time.monotonic() + 60 * minutes
        self.left = itertools.count()
        self.rounds = rounds
        self.acted: Counter[str] = Counter()
        self.lived: list[float] = []

    def more(self) -> bool:
        return next(self.left) < self.rounds and time.monotonic() < self.end

    def note(self, fault: str, lived: float) -> None:
        self.acted[fault] += 1
        self.lived.append(lived)
        if lived > GONE_S:
            say(f"{fault} was still there {lived:.2f} s later")
        if len(self.lived) % 50 == 0:
            say(self.words())

    def words(self) -> str:
        late = sum(lived > GONE_S for lived in self.lived)
        acted = ", ".join(f"{count} {name}" for name, count in self.acted.most_common())
        return (
            f"{len(self.lived)} killed, {late} faults outlived {GONE_S:g} s, "
            f"the longest lived {max(self.lived, default=0):.2f} s; {acted}"
        )


def hurt(node: Node, tally: Tally, dice: random.Random) -> None:
    """Have one experimenter after the other killed, each at a random moment."""
    raft = SimpleNamespace(peers=node.peers, secret=SECRET, previous_secret=None)
    (token,) = peer_tokens(SimpleNamespace(cluster=SimpleNamespace(raft=raft)))
    context: Any = multiprocessing.get_context("forkserver")
    while tally.more():
        fault = dice.choice(LASTING)
        process = context.Process(target=order, args=(node.url, token, fault, node.peers))
        process.start()
        wait_for(lambda: is_disturbed(node), what=f"{fault} acts")
        time.sleep(dice.uniform(0, 2 * AGAIN_S))  # at any moment between two orders
        os.kill(process.pid, signal.SIGKILL)
        killed = time.monotonic()
        process.join()
        tally.note(fault, lived_s(node, killed))


class Bare:
    """What of a node obeys orders, behind a server of its own."""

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
            burden=StressProcesses(),
            hand_over=lambda: None,
        )
        disturbed = NodeFaultInjector(self.seams, SystemClock())

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"]))
                disturbed.obey(msgspec.json.decode(body, type=FaultOrder))
                self.send_response(200)
                self.end_headers()

            def log_message(self, *_: object) -> None:
                pass

        class Server(ThreadingHTTPServer):
            daemon_threads = True

            def handle_error(self, request: object, client_address: object) -> None:
                """Who is killed leaves broken pipes."""

        server = Server(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{server.server_address[1]}"
        threading.Thread(target=server.serve_forever, daemon=True).start()

    def is_disturbed(self) -> bool:
        seams = self.seams
        held = (seams.links, seams.silence, seams.ahead_us, seams.write_s)
        return any(one.value is not None for one in held)


def hurt_bare(bare: Bare, tally: Tally, dice: random.Random) -> None:
    """As `hurt`, also before the first order arrives."""
    context: Any = multiprocessing.get_context("forkserver")
    while tally.more():
        fault = dice.choice(LASTING[:5])
        process = context.Process(target=order, args=(bare.url, "", fault, ["10.0.0.2:1"]))
        process.start()
        if dice.random() < 0.9:
            wait_for(bare.is_disturbed, what=f"{fault} acts")
        time.sleep(dice.uniform(0, 2 * AGAIN_S))
        os.kill(process.pid, signal.SIGKILL)
        killed, lived = time.monotonic(), 0.0
        process.join()
        while (asked := time.monotonic()) < killed + GONE_S + 1:
            lived = asked - killed if bare.is_disturbed() else lived
            time.sleep(0.05)
        tally.note(fault, lived)


def is_whole(node: Node) -> bool:
    return all(row["connected"] for row in node.status()["nodes"])


def kill_leaders(cluster: Cluster, tally: Tally, dice: random.Random) -> None:
    """The leader is the experimenter: it is killed, and comes back."""
    while tally.more():
        wait_for(lambda: is_whole(cluster.leader()), what="all links")
        leader, victim = cluster.leader(), dice.choice(cluster.followers())
        fault, name = dice.choice(COSTS_NODE), f"e{time.monotonic_ns()}"
        document = {"name": name, "fault": fault, "node": victim.name, "duration": "10m"}
        document |= {"failed": 100, "lateness": "1h", "delay": "200ms"}
        leader.request("POST", "/api/v1/experiments", json=document)
        leader.request("POST", f"/api/v1/experiments/{name}/-/run", json={})
        wait_for(partial(is_disturbed, victim), what=f"{fault} acts")
        time.sleep(dice.uniform(0, 2 * AGAIN_S))
        leader.kill()
        tally.note(fault, lived_s(victim, time.monotonic()))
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
    asked = parser.parse_args()
    # Else each experimenter would import all of this anew.
    multiprocessing.get_context("forkserver").set_forkserver_preload(
        ["app.features.chaos.fault_injector", "tests.kit.cluster"]
    )
    tally, dice = Tally(asked.rounds, asked.minutes), random.Random(asked.seed)
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        sink = stack.enter_context(target())
        threads = [
            threading.Thread(
                target=hurt_bare, args=(Bare(), tally, random.Random(dice.random())), daemon=True
            )
            for _ in range(asked.bare)
        ]
        for number in range(0 if asked.bare else asked.clusters):
            cluster = Cluster(folder / str(number), 3, secret=SECRET).start()
            stack.callback(cluster.stop)
            beat = job("beat", sink.url, concurrency="allow")
            cluster.leader().request("POST", "/api/v1/jobs", json=beat)
            work = [(kill_leaders, cluster)] if asked.leaders else []
            for act, thing in work or [(hurt, node) for node in cluster.nodes]:
                own = random.Random(dice.random())
                threads.append(threading.Thread(target=act, args=(thing, tally, own), daemon=True))
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
    say(tally.words())
    return int(any(lived > GONE_S for lived in tally.lived))


if __name__ == "__main__":
    raise SystemExit(main())
