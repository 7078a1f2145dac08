"""Benchmark of anomaly detection on real daily and weekly jobs, with planted changes.

Tune only on `anomalies-tuning`, and then measure the held-out jobs with `anomalies`. An alarm is
any anomaly in an unchanged history, which includes the job's real incidents. Missed runs are not
counted, because the histories lack the days on which nothing was recorded.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from zlib import crc32

import numpy as np

from analytics.anomaly_detection import watch
from analytics.feedback import anomaly_type, is_same_episode
from analytics.models.runs import Runs
from engine.core.clock import DAY_US
from engine.model.finding import Finding, FindingState
from tests.bench.job_histories import job_histories
from tests.bench.table import Row

LEARNING_RUNS = 10
PLANTS_PER_JOB = 3
MEDIAN_RUNS = 30
CHANGES = {
    "fivefold runs": (1, "outlier"),
    "runs at 2% of the median": (1, "outlier"),
    "twofold slowdowns": (7, "slowdown"),
    "steady growth": (30, "slowdown"),
    "failure streaks": (4, "failures"),
}
"""The number of runs that each change affects, and the type of anomaly due by the last of them."""


def anomalies(*, held_out: bool) -> Iterator[Row]:
    """Report the alarms and the planted changes found, for Chronos and for a rolling median."""
    jobs = job_histories(held_out=held_out)
    months = sum(np.ptp(runs.at_us) for runs in jobs.values()) / (30 * DAY_US)
    counts = [sum(map(count, jobs.values())) for count in (count_alarms, _count_median_alarms)]
    yield Row(
        f"monthly alarms per job, {len(jobs)} jobs, {months:.0f} months: Chronos / rolling median",
        " / ".join(f"{count / months:.2f}" for count in counts),
    )
    for change in CHANGES:
        cases = [case for name, runs in jobs.items() for case in plant(change, name, runs)]
        shares = (share_found(finds, change, cases) for finds in (chronos_finds, _median_finds))
        yield Row(
            f"{change} found, of {len(cases)}: Chronos / rolling median",
            " / ".join(f"{share:.0%}" for share in shares),
        )


def share_found(finds: Callable[[str, Runs], bool], change: str, cases: Sequence[Runs]) -> float:
    return float(np.mean([finds(change, runs) for runs in cases]))


def plant(change: str, name: str, runs: Runs) -> Iterator[Runs]:
    """Yield copies of a history that each end with the change, at a random time."""
    length = CHANGES[change][0]
    chance = np.random.default_rng(crc32(f"{name} {change}".encode()))
    for start in chance.integers(LEARNING_RUNS, len(runs) - length + 1, PLANTS_PER_JOB):
        past = runs.only(slice(start + length))
        durations, failed = past.duration_ms.copy(), past.failed.copy()
        median = np.median(durations[:start][~failed[:start]][-MEDIAN_RUNS:])
        failed[start:] = change == "failure streaks"
        durations[start:] = {
            "fivefold runs": 5 * median,
            "runs at 2% of the median": 0.02 * median,
            "twofold slowdowns": 2 * durations[start:],
            "steady growth": np.linspace(1, 2, length) * durations[start:],
        }.get(change, durations[start:])
        yield replace(past, duration_ms=durations, failed=failed)


def chronos_finds(change: str, runs: Runs) -> bool:
    """Return whether an anomaly of the right type includes the last run."""
    now_us = int(runs.at_us[-1])
    return any(
        anomaly_type(anomaly) == CHANGES[change][1] and anomaly.last_us == now_us
        for anomaly in watch("job", runs, now_us)
    )


def count_alarms(runs: Runs, step: int = 1, metrics: Sequence[Runs] = ()) -> int:
    """Count the anomalies that are recorded if the job is examined after every `step` runs."""
    known: dict[str, Finding] = {}
    for end in range(step, len(runs) + 1, step):
        past, now_us = runs.only(slice(end)), int(runs.at_us[end - 1])
        series = [(metric.only(slice(end)),) * 2 for metric in metrics]
        for found in watch("job", past, now_us, None, [*known.values()], metrics=series):
            stored = next((old for old in known.values() if is_same_episode(old, found)), None)
            if stored is None:
                known[found.id] = found
            elif stored.state is not FindingState.RESOLVED:
                first_us = min(stored.first_us, found.first_us)
                known[stored.id] = replace(found, id=stored.id, first_us=first_us)
    return sum(anomaly.signal != "cadence" for anomaly in known.values())


def _median_flags(runs: Runs) -> list[bool]:
    """Flag the runs that are 4.5 robust deviations and a factor of 1.5 from the rolling median."""
    values, flags = np.log(runs.duration_ms[runs.succeeded]), []
    for index in range(LEARNING_RUNS, len(values)):
        earlier = values[:index][-MEDIAN_RUNS:]
        median = np.median(earlier)
        deviation = 1.4826 * np.median(np.abs(earlier - median))
        flags.append(bool(abs(values[index] - median) > max(4.5 * deviation, np.log(1.5))))
    return flags


def _count_median_alarms(runs: Runs) -> int:
    """Count consecutive flagged runs as one alarm."""
    return int((np.diff([0, *_median_flags(runs)]) == 1).sum())


def _median_finds(change: str, runs: Runs) -> bool:
    """Return whether any of the changed runs is flagged. The rolling median ignores failures."""
    return change != "failure streaks" and any(_median_flags(runs)[-CHANGES[change][0] :])
