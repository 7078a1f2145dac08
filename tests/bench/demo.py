"""Benchmark of detecting the demo history's planted patterns, and of false positives."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from analytics.advice.advisor import recommend
from analytics.advice.insights import weekend_insights
from analytics.advice.slots import score_slots
from analytics.anomaly_detection import watch
from analytics.demo import facts
from engine.core.clock import DAY_US
from tests.bench.table import Row
from tests.kit.demo import demo_outages, demo_runs
from tests.kit.past import demo_job_runs, history_of
from tests.kit.runs import noise

END: Final = 20_783 * DAY_US
NOISE_JOBS: Final = 100
NOISE_RUNS: Final = 1_000


def demo() -> Iterator[Row]:
    """Report one row per pattern, analyzing a history that ends on 2026-11-26."""
    yield _best_hour()
    yield _drift()
    yield _dependency()
    yield _weekend()
    yield _noise_of_the_demo()
    yield _pure_noise()


def _best_hour() -> Row:
    job = facts.BEST_HOUR
    runs = demo_job_runs(job.name, END)
    slots, found = score_slots(runs), recommend([history_of(job.name, job.schedule, runs)])
    return Row(
        f"`{job.name}`: best / worst hour; recommendation",
        f"{slots[0].hour:02}:00 / {slots[-1].hour:02}:00; {found[0].title if found else 'none'}",
    )


def _drift() -> Row:
    """Report the drift, and the first day on which a daily analysis would have found it."""
    name = facts.DRIFT.name
    first = next(
        day
        for day in range(facts.DRIFT_FROM_DAY, facts.DAYS)
        if "lasting_change" in _triggered_detectors(name, END - (facts.DAYS - day) * DAY_US)
    )
    detectors = ", ".join(sorted(_triggered_detectors(name, END)))
    return Row(
        f"`{name}`: found at the end; first told on day, of a drift from day "
        f"{facts.DRIFT_FROM_DAY}",
        f"{detectors}; {first}",
    )


def _triggered_detectors(name: str, now_us: int) -> set[str]:
    runs = demo_runs(name, END, now_us)
    return {anomaly.detector for anomaly in watch(name, runs, now_us)}


def _dependency() -> Row:
    anomalies = demo_outages(END)
    right = sum(jobs == {facts.CAUSE.name, facts.DEPENDENT.name} for jobs in anomalies)
    return Row(
        "outages of the ledger in 90 days: planted / told with both jobs / told of others",
        f"{len(facts.OUTAGES)} / {right} / {len(anomalies) - right}",
    )


def _weekend() -> Row:
    job = facts.WEEKEND
    insights = weekend_insights(demo_job_runs(job.name, END))
    insight = next((text for text in insights if "Saturdays" in text), "not told")
    return Row(f"`{job.name}`: told of its weekends", insight)


def _noise_of_the_demo() -> Row:
    anomaly_count = sum(len(watch(job.name, demo_runs(job.name, END), END)) for job in facts.NOISE)
    runs = sum(len(demo_runs(job.name, END)) for job in facts.NOISE)
    jobs = [history_of(job.name, job.schedule, demo_job_runs(job.name, END)) for job in facts.NOISE]
    claims = sum(each.part == "schedule" for each in recommend(jobs))
    return Row(
        f"the six jobs of noise: findings of the last week; schedules suggested; runs {runs:,}",
        f"{anomaly_count}; {claims}",
    )


def _pure_noise() -> Row:
    anomaly_count = 0
    for number in range(NOISE_JOBS):
        runs = noise(number, NOISE_RUNS)
        anomaly_count += len(watch(f"job_{number}", runs, 0))
    total = NOISE_JOBS * NOISE_RUNS
    return Row(
        f"{NOISE_JOBS} jobs of pure noise: findings in {total:,} runs, all detectors together",
        f"{anomaly_count}, {1000 * anomaly_count / total:.2f} in 1,000",
    )
