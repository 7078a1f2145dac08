"""Recommendation and trial together, on seeded nights of a job at 02:00 and of its neighbour.

Both use one target. Each case is analyzed alone, so no other job makes the analysis stricter.
"""

from __future__ import annotations

from collections.abc import Iterator
from zlib import crc32

import numpy as np
import pyarrow as pa

from analytics.advice.advisor import recommend
from analytics.stats.canary import trial_verdict
from engine.core.clock import MINUTE_US
from engine.model.jobs.canary import Canary, CanaryRule, TimeTrial
from tests.bench.table import Row
from tests.kit.past import DAY_US, HOUR_US, START, history_of, make_runs

HISTORY_NIGHTS = 90
NIGHTS = np.arange(HISTORY_NIGHTS + 150)
CONFLICTS = (
    "threefold on a third of the nights",
    "threefold once a week",
    "fails beside it",
    "threefold since it was added",
)
HARMLESS = ("innocent neighbour", "slow Mondays", "level shift", "broken job", "one outage")
AMBIGUOUS = "slow Mondays, never without the neighbour"


def claims_and_trials(cases: int) -> Iterator[Row]:
    """Report how often a move is recommended and kept, and how long its trial takes."""
    for scenario in (*CONFLICTS, *HARMLESS, AMBIGUOUS):
        advised, kept, nights = measure(scenario, cases)
        yield Row(
            f"{scenario}: recommended / kept, of {cases}; median nights of a trial",
            f"{advised:.1%} / {kept:.1%}; {nights:.0f}",
        )


def measure(scenario: str, cases: int) -> tuple[float, float, float]:
    """Return the shares of recommended and of kept moves, and the median nights of a trial."""
    randoms = (np.random.default_rng([crc32(scenario.encode()), seed]) for seed in range(cases))
    trials = [trial for random in randoms if (trial := _case(scenario, random))]
    nights = float(np.median([nights for _, nights in trials] or [0]))
    return len(trials) / cases, sum(kept for kept, _ in trials) / cases, nights


def _case(scenario, random) -> tuple[bool, int] | None:
    size, change = len(NIGHTS), random.integers(20, 55)
    mondays, is_later = random.integers(7) == NIGHTS % 7, change <= NIGHTS
    some, outage = random.random(size) < 1 / 3, is_later & (change + 25 > NIGHTS)
    busy, slow, down = {
        "threefold once a week": (mondays, False, False),
        "threefold since it was added": (is_later, False, False),
        "slow Mondays": (mondays & is_later, mondays, False),
        AMBIGUOUS: (mondays, mondays, False),
        "level shift": (~some & is_later, is_later, False),
        "broken job": (change - 10 <= NIGHTS, False, is_later),
        "one outage": (outage | (random.random(size) < 0.05), False, outage),
    }.get(scenario, (some, False, False))
    drift = np.cumsum(random.normal(0, 0.02, size))
    noise = random.uniform(0.05, 0.3) * random.standard_t(4, size)
    usual_ms, luck = 600_000 * np.exp(drift + noise) * np.where(slow, 3, 1), random.random(size)
    due_us = START + NIGHTS * DAY_US + 2 * HOUR_US

    def neighbour(nights):
        at_us = due_us[busy & (nights > NIGHTS)] - 10 * MINUTE_US
        runs = make_runs(at_us, np.full(len(at_us), 2_400_000), at_us < 0)
        return history_of("neighbour", "50 1 * * *", runs, target="db")

    def runs_at(at_us):
        meets = neighbour(size).is_running(at_us, 10 * MINUTE_US)
        took_ms = usual_ms * np.where(meets & scenario.startswith("threefold"), 3, 1)
        failing = np.where(meets & (scenario == "fails beside it"), 0.5, 0.02)
        return make_runs(at_us, took_ms, (luck < failing) | down)

    job = history_of("job", "0 2 * * *", runs_at(due_us).only(slice(HISTORY_NIGHTS)), target="db")
    found = [each for each in recommend([job, neighbour(HISTORY_NIGHTS)]) if each.moves]
    if not found:
        return None
    claim = found[0].claim.for_trial(found[0].moves[0].shift_s)
    trial = TimeTrial(is_later=claim.shift_us > 0, period_us=DAY_US)
    rule = CanaryRule(steps=(50,), good_runs=7, trial=trial, claim=claim)
    canary = Canary(base=1, version=2, rule=rule, begun_us=(0,))
    is_new = np.array([trial.selects(at) for at in due_us.tolist()])
    runs = runs_at(due_us + is_new * claim.shift_us)
    table = pa.table(
        {"is_new": is_new, "went_well": ~runs.failed, "took_ms": runs.duration_ms, "applies": busy}
    )
    for nights in range(1, size - HISTORY_NIGHTS):
        if verdict := trial_verdict(canary, table.slice(HISTORY_NIGHTS, nights)):
            return verdict[0], nights
    raise AssertionError("the trial never ended")
