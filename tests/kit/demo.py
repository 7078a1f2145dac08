"""The demo's synthetic history, in the forms that the analytics code takes."""

from __future__ import annotations

from collections import Counter
from functools import cache

import numpy as np

from analytics.anomaly_detection import runs_needed
from analytics.anomaly_groups import by_group
from analytics.demo import facts
from analytics.demo.generator import synthetic_history
from analytics.models.runs import Runs
from analytics.shared_failures import shared_failures
from engine.core.ids import Instant
from engine.history.export.reader import FailureRow
from engine.model.runs.finished_run import FinishedRun

_history = cache(synthetic_history)


def demo_history(end_us: Instant) -> list[FinishedRun]:
    """Return the cached 90-day history that ends at `end_us`."""
    return _history(end_us)


def demo_runs(name: str, end_us: Instant, upto_us: Instant | None = None) -> Runs:
    """Return the latest runs of a demo job before `upto_us`."""
    upto = end_us if upto_us is None else upto_us
    runs = [r for r in _history(end_us) if r.name == name and r.scheduled_us < upto][
        -runs_needed() :
    ]
    started = np.array([run.started_us or 0 for run in runs], dtype=np.int64)
    at = np.array([run.scheduled_us for run in runs], dtype=np.int64)
    return Runs(
        ids=np.array([f"{name}_{run.scheduled_us}" for run in runs], dtype=str),
        at_us=at,
        duration_ms=(np.array([run.completed_us for run in runs]) - started) / 1000,
        lateness_ms=(started - at) / 1000,
        failed=np.array([run.status == "failed" for run in runs]),
        attempts=np.ones(len(runs), dtype=np.int64),
        version=np.ones(len(runs), dtype=np.int64),
    )


def demo_outages(end_us: Instant, days: int = facts.DAYS) -> list[set[str]]:
    """Return the jobs of each shared failure that is detected in the demo."""
    runs = sorted(synthetic_history(end_us, days), key=lambda run: -run.scheduled_us)
    failures, successes = [], dict[str, Instant]()
    for run in runs:
        job, at_us = run.name, run.scheduled_us
        if run.status == "failed":
            failures.append(
                FailureRow(job, f"exe_{at_us}", at_us, run.error, run.error, successes.get(job))
            )
        else:
            successes[job] = at_us
    counts = Counter(run.name for run in runs)
    found = shared_failures(failures[::-1], counts, dict.fromkeys(counts, "demo"), {}, end_us)
    return [{member.job_id for member in group} for group in by_group(found).values()]
