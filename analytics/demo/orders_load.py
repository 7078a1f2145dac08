"""Generates what the demo's load reports: its numbers, and the logs of its latest nights."""

from __future__ import annotations

from dataclasses import replace
from typing import Final, NamedTuple

import numpy as np
from msgspec import structs

from analytics.demo import facts
from engine.core.clock import DAY_US, rfc3339
from engine.model.runs.execution import Status
from engine.model.runs.finished_run import FinishedRun
from engine.model.runs.report import AttemptReport, LogSummary

BATCH_ROWS: Final = 500
_TRACEBACK: Final = (
    "Traceback (most recent call last):",
    '  File "/srv/etl/load_orders.py", line 88, in load_batch',
    '    total = row["net_amount"] + row["tax"]',
    "KeyError: 'net_amount'",
)


class LogLine(NamedTuple):
    """A line of a synthetic log, with its newline."""

    text: str
    is_error: bool = False


def with_reports(runs: list[FinishedRun]) -> list[tuple[FinishedRun, list[LogLine]]]:
    """Return the load's runs, oldest first, each with its report and its log, if it has one."""
    return [_reported(run, len(runs) - position) for position, run in enumerate(runs)]


def _reported(run: FinishedRun, nights_ago: int) -> tuple[FinishedRun, list[LogLine]]:
    day = run.scheduled_us // DAY_US
    noise = np.exp(facts.LOAD_SPREAD * np.random.default_rng([facts.SEED, day]).standard_normal(3))
    rows = 0 if nights_ago <= facts.LOAD_EMPTY_NIGHTS else round(facts.LOAD_ROWS * noise[0])
    lines = _log(rfc3339(run.scheduled_us - DAY_US)[:10], rows)
    report = AttemptReport(
        cpu_us=round(facts.LOAD.duration_s * 0.4e6 * noise[1]),
        peak_memory_bytes=round((310 << 20) * noise[2]),
    )
    if nights_ago == facts.LOAD_FAILED_NIGHTS_AGO:
        middle = len(lines) // 2
        lines[middle:middle] = (LogLine(f"{text}\n", is_error=True) for text in _TRACEBACK)
        lines[-1] = LogLine("\x1b[31m1 batch failed\x1b[0m, rolling back\n")
        run = replace(run, status=Status.FAILED, status_code=1, error="exit status 1")
        cause = {"cause_line": _TRACEBACK[-1], "cause_line_number": middle + len(_TRACEBACK)}
        report = structs.replace(report, **cause)
    else:
        warning = "" if rows else "warning=the export has a header, but no orders\n"
        report = report.with_output_file(f"rows={rows}\n{warning}")
    if nights_ago > facts.LOAD_LOGGED_NIGHTS:
        return replace(run, report=report), []
    size = sum(len(line.text.encode()) for line in lines)
    return replace(run, report=structs.replace(report, log=LogSummary(size_bytes=size))), lines


def _log(day: str, rows: int) -> list[LogLine]:
    texts = [
        "load_orders.py: synthetic log of the demo company",
        f"reading /srv/exports/orders-{day}.csv",
        *(
            f"batch {start // BATCH_ROWS + 1}: {min(BATCH_ROWS, rows - start)} rows, 0 errors"
            for start in range(0, rows, BATCH_ROWS)
        ),
        f"\x1b[32mdone\x1b[0m: {rows} rows loaded into warehouse.orders",
    ]
    return [LogLine(f"{text}\n") for text in texts]
