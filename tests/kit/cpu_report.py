"""A pytest plugin that reports which modules and tests use the most CPU time.

The time includes fixtures and child processes. It is a report, and never fails a test.
"""

from __future__ import annotations

import contextlib
import os
import time
from collections import Counter
from pathlib import Path

import psutil
import pytest


def pytest_addoption(parser):
    parser.addoption(
        "--cpu-report",
        type=int,
        default=0,
        metavar="N",
        help="list the N modules and the N tests that used the most CPU time",
    )


def pytest_configure(config):
    if rows := config.getoption("cpu_report"):
        config.pluginmanager.register(CpuReport(rows))


def cpu_seconds() -> float:
    """Return the CPU time of this process and of its descendants, running or ended."""
    own = os.times()
    total = time.process_time() + own.children_user + own.children_system
    for pid in _descendants(os.getpid()):
        with contextlib.suppress(psutil.Error):
            total += sum(psutil.Process(pid).cpu_times()[:4])
    return total


def _descendants(pid: int) -> list[int]:
    """List running descendants on Linux. psutil would read every process of the machine."""
    children = []
    with contextlib.suppress(OSError):
        for listing in Path(f"/proc/{pid}/task").glob("*/children"):
            with contextlib.suppress(OSError):
                children += map(int, listing.read_text().split())
    return [*children, *(below for child in children for below in _descendants(child))]


class CpuReport:
    def __init__(self, rows: int):
        self._rows = rows
        self._tests: Counter[str] = Counter()
        self._counted = 0.0

    def pytest_collection_finish(self):
        self._counted = cpu_seconds()

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, call):
        report = yield
        if call.when == "teardown":
            # The total falls when an orphaned process takes its time with it.
            before, self._counted = self._counted, cpu_seconds()
            report.cpu_seconds = max(0.0, self._counted - before)
        return report

    def pytest_runtest_logreport(self, report):
        self._tests[report.nodeid] += getattr(report, "cpu_seconds", 0.0)

    def pytest_terminal_summary(self, terminalreporter):
        modules: Counter[str] = Counter()
        for test, seconds in self._tests.items():
            modules[test.partition("::")[0]] += seconds
        for kind, costs in (("modules", modules), ("tests", self._tests)):
            terminalreporter.section(f"{kind} by CPU time, of {costs.total():.0f} s in total")
            for name, seconds in costs.most_common(self._rows):
                terminalreporter.line(f"{seconds:7.2f} s  {name}")
