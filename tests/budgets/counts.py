"""Counts the work of a real node and of `chronosctl`. Each count is a `Counter` by its source."""

import json
import os
import signal
import subprocess
import sys
import time
from collections import Counter
from contextlib import contextmanager

from tests.kit.cluster import ROOT, Node, free_ports, job, target, wait_for

PROBE = "tests.budgets.probe"
OWN_PACKAGES = ("analytics", "app", "chronos_cron", "engine", "pages")
BURSTS = (101, 113, 131)
"""Jobs in each measured burst. Above 200, the scheduler splits a burst into parts."""
HOUR_S = 3_600
LEAD_S = 2
"""Time for the scheduler to plan a burst before it is due, as it normally does."""


class CountedNode:
    def __init__(self, folder):
        self._report = folder / "report.json"
        http, raft = (f"127.0.0.1:{port}" for port in free_ports(2))
        program = (PROBE, str(self._report), "chronos")
        self.node = Node("n1", folder / "n1", http, raft, program=program)

    def report(self, set_clock=None):
        if set_clock:
            self._report.with_suffix(".clock").write_text(str(set_clock))
        self._report.unlink(missing_ok=True)
        os.kill(self.node.pid, signal.SIGUSR1)
        wait_for(self._report.exists, what="the probe's report")
        return json.loads(self._report.read_text())

    def is_idle(self, runs=0):
        status = self.node.status()
        history = self.node.status()["history"]  # read second, so that it knows of every result
        is_recorded = history["rows"] >= runs and history["lag_entries"] == 0
        return status["is_leader"] and is_recorded and status["running"] == 0


@contextmanager
def counted_node(folder):
    counted = CountedNode(folder)
    try:
        wait_for(counted.node.start().healthy, what="the node is healthy")
        wait_for(counted.is_idle, what="the node leads")
        yield counted
    finally:
        counted.node.stop()


def measure(folder):
    """Every count, by its name."""
    with counted_node(folder) as counted:
        return {
            **_modules("empty node", counted.report()),
            **_modules("chronosctl job list", _job_list_report(counted.node.url, folder)),
            "calls per fire": calls_per_fire(counted),
        }


def _job_list_report(url, folder):
    report = folder / "chronosctl.json"
    command = [sys.executable, "-m", PROBE, report, "chronosctl", "--url", url, "job", "list"]
    subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.DEVNULL)
    return json.loads(report.read_text())


def _modules(program, report):
    """Chronos' own modules, and the number of modules of each library."""
    own, libraries = Counter(), Counter()
    for name in report["modules"]:
        package = name.partition(".")[0]
        if package in OWN_PACKAGES:
            own[name] += 1
        else:
            libraries[package] += 1
    return {
        f"{program}: own modules": own,
        f"{program}: library modules": libraries,
    }


def calls_per_fire(counted):
    """Calls by function that every fire causes, from planning to its row in the history.

    Code that runs k times per fire has exactly k * N calls in a burst of N fires. Code that runs
    per idle tick or per batch has a count that depends on timing. The median of three bursts of
    different sizes discards a count that is an exact multiple of N, or is not, by accident.
    """
    start = int(time.time()) + 3 * HOUR_S
    # Finding a fire time in the next month takes a few more calls.
    while time.gmtime(start).tm_mon != time.gmtime(start + 28 * HOUR_S).tm_mon:
        start += HOUR_S
    with target() as server:
        server.server.RequestHandlerClass.wbufsize = -1  # each response arrives in one piece
        first, second, third = (
            per_fire(_burst(counted, server, size, due=start + number * HOUR_S), size)
            for number, size in enumerate(BURSTS)
        )
    return (first & second) | (first & third) | (second & third)


def per_fire(calls, fires):
    """Exact multiples are looked for in each call stack, and in each function's total.

    Stacks separate a function's per-fire callers from its other callers. Totals catch work that
    timing splits between two stacks, such as planning a fire ahead of time or when it is due.
    """
    by_stack, totals = Counter(), Counter()
    for call in calls:
        totals[call["function"]] += call["count"]
        if call["count"] % fires == 0:
            by_stack[call["function"]] += call["count"] // fires
    by_total = Counter({name: n // fires for name, n in totals.items() if n % fires == 0})
    return by_stack | by_total


def _burst(counted, server, size, due):
    """The calls while `size` jobs fire at the Unix time `due`, which is hours away.

    Counting starts when the jobs are stored, and only then does the node's clock move on to `due`.
    """
    schedule = time.strftime("%S %M %H * * *", time.gmtime(due))
    jobs = [job(f"burst-{size}-{n}", server.url, schedule=schedule) for n in range(size)]
    # With one job that does not fire, late work for creating the jobs is no multiple of `size`.
    jobs.append(job(f"burst-{size}-spare", server.url, schedule=schedule, enabled=False))
    runs = len(server.arrivals) + size
    counted.node.request("POST", "/api/v1/jobs/batch", json={"jobs": jobs})
    wait_for(counted.is_idle, what="the jobs are stored")
    counted.report(set_clock=due - LEAD_S)
    wait_for(lambda: len(server.arrivals) >= runs, what="all jobs have fired")
    wait_for(lambda: counted.is_idle(runs), what="all runs are in the history")
    return counted.report()["calls"]
