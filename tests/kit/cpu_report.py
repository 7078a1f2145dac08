"""A pytest plugin that reports which modules and tests use the most CPU time.

The time includes fixtures and child processes. The plugin can also store it in the record of
`cpu_record.py`. It never fails a test.
"""

from __future__ import annotations

import contextlib
import os
import time
from collections import Counter, defaultdict
from pathlib import Path

import psutil
import pytest

from tests.kit import cpu_record
from tests.kit.groups import is_in_group


def pytest_addoption(parser):
    parser.addoption(
        "--cpu-report",
        type=int,
        default=0,
        metavar="N",
        help="list the N modules and the N tests that used the most CPU time",
    )
    parser.addoption(
        "--record-cpu",
        action="store_true",
        help=f"store the CPU time of the modules that pass in {cpu_record.FILE}",
    )
    parser.addoption(
        "--slowdown",
        type=float,
        default=1.0,
        metavar="FACTOR",
        help="divide recorded times by this, on a machine that is slower than that of the record",
    )


def pytest_configure(config):
    rows, is_recorded = config.getoption("cpu_report"), config.getoption("record_cpu")
    is_resumed = config.getoption("resume", False)  # that plugin stores and records the times
    if rows or is_recorded or is_resumed:
        config.pluginmanager.register(CpuReport(rows))
    if is_recorded and not is_resumed:
        config.pluginmanager.register(CpuRecorder(config))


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
    children: list[int] = []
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
    def pytest_runtest_makereport(self, item, call):
        report = yield
        if call.when == "teardown":
            # The total falls when an orphaned process takes its time with it.
            before, self._counted = self._counted, cpu_seconds()
            report.cpu_seconds = max(0.0, self._counted - before)
            report.is_in_gate = is_in_group(item, "gate")
        return report

    def pytest_runtest_logreport(self, report):
        self._tests[report.nodeid] += getattr(report, "cpu_seconds", 0.0)

    def pytest_terminal_summary(self, terminalreporter):
        if not self._rows:
            return
        modules = Counter()
        for test, seconds in self._tests.items():
            modules[test.partition("::")[0]] += seconds
        for kind, costs in (("modules", modules), ("tests", self._tests)):
            terminalreporter.section(f"{kind} by CPU time, of {costs.total():.0f} s in total")
            for name, seconds in costs.most_common(self._rows):
                terminalreporter.line(f"{seconds:7.2f} s  {name}")


class CpuRecorder:
    """Stores the times that `CpuReport` measures, for the modules that ran in full and passed."""

    def __init__(self, config: pytest.Config):
        self._config = config
        self._columns = measured_columns(config)
        self._modules: defaultdict[str, Counter[str]] = defaultdict(Counter)
        self._incomplete: set[str] = set()

    def pytest_runtest_logreport(self, report):
        module = report.nodeid.partition("::")[0]
        if not report.passed and not hasattr(report, "wasxfail"):
            self._incomplete.add(module)
        elif report.when == "teardown":
            self._modules[module].update(report_seconds(report, self._columns))

    def pytest_terminal_summary(self, terminalreporter, exitstatus):
        if hasattr(self._config, "workerinput"):
            return
        has_finished = exitstatus in (pytest.ExitCode.OK, pytest.ExitCode.TESTS_FAILED)
        if not self._columns or not has_finished:
            terminalreporter.line(
                "No CPU time was recorded. --record-cpu needs --suite=quick or --suite=extended, "
                "and all tests of a module or of --group=gate."
            )
            return
        passed = self._modules.keys() - self._incomplete
        times = {module: self._modules[module] for module in passed}
        terminalreporter.line(store_times(self._config, times))


def report_seconds(teardown: pytest.TestReport, columns: tuple[str, ...]) -> dict[str, float]:
    """Return what one test adds to each of these columns of the record."""
    return {
        column: teardown.cpu_seconds
        for column in columns
        if column != "gate" or teardown.is_in_gate
    }


def store_times(config: pytest.Config, times: cpu_record.Record) -> str:
    """Replace the columns that this run measures for some modules, and return a summary."""
    root, columns = config.rootpath, measured_columns(config)
    record, slowdown = cpu_record.read(root), config.getoption("slowdown")
    for module, seconds in times.items():
        row = record.get(module, {})
        other_suites = {name: row[name] for name in row if name not in columns}
        record[module] = other_suites | {name: seconds[name] / slowdown for name in seconds}
    cpu_record.write(root, record)
    return (
        f"Recorded the CPU time of {len(times)} modules in {cpu_record.FILE}. The gate takes "
        f"{cpu_record.gate_seconds(root):.0f} s of its {cpu_record.GATE_BUDGET_S} s."
    )


def measured_columns(config: pytest.Config) -> tuple[str, ...]:
    """Return the record's columns that this run measures, which are none if it selects tests."""
    option = config.option
    filters = (option.keyword, option.markexpr, option.deselect, option.maxfail, option.lf)
    if any(filters) or any("::" in argument for argument in config.args):
        return ()
    columns = {
        ("quick", None): ("quick",),
        ("extended", None): ("extended", "gate"),
        ("extended", "gate"): ("gate",),
    }
    return columns.get((option.suite, option.group), ())
