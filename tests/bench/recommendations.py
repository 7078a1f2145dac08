"""Schedule advice on real durations, with a planted bad hour or conflict, and without any.

The histories are those of `job_histories`. Each is placed on a nightly or six-hourly schedule, in a
namespace of its own with real jobs that overlap it at random and do it no harm.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from zlib import crc32

import numpy as np
from msgspec import structs

from analytics.advice.advisor import recommend
from analytics.advice.job_history import JobHistory
from analytics.models.runs import Runs
from tests.bench.job_histories import job_histories
from tests.bench.table import Row
from tests.kit.past import DAY_US, HOUR_US, START, history_of, make_runs

NIGHTS = 90
BYSTANDERS = 4
MINUTE_US = 60_000_000
SLOWER, FAILING, USUAL_FAILING = 2.0, 0.4, 0.02
KINDS = {"nightly": [2], "six-hourly": [2, 8, 14, 20]}


def recommendations(*, held_out: bool) -> Iterator[Row]:
    """Report the share of jobs that get the right advice in each case."""
    pool = [runs for runs in job_histories(held_out=held_out).values() if len(runs) >= 60]
    for kind in KINDS:
        for cause in ("bad hour", "neighbour"):
            for harm in ("slower", "failing"):
                share = _advised(pool, kind, cause, harm)
                yield Row(f"{kind}, {cause}, {harm}: correct, of {len(pool)} jobs", f"{share:.0%}")
        for cause in ("shuffled", "unchanged"):
            share = _advised(pool, kind, cause, "")
            yield Row(f"{kind}, {cause}: any schedule advice, of {len(pool)} jobs", f"{share:.1%}")


def _advised(pool: list[Runs], kind: str, cause: str, harm: str) -> float:
    random = np.random.default_rng(crc32(f"{kind} {cause} {harm}".encode()))
    teams = [_team(str(n), runs, pool, kind, cause, harm, random) for n, runs in enumerate(pool)]
    found = recommend([history for team in teams for history in team])
    subjects = {team[0] for team in teams}
    advised = [each for each in found if each.part == "schedule" and each.history in subjects]
    if harm:
        advised = [each for each in advised if each.moves[0].times_s == (7200,)]
    if cause == "neighbour":  # the new time must be free of it
        advised = [each for each in advised if abs(each.moves[0].shift_s) >= 3600]
    return len(advised) / len(teams)


def _team(namespace, real, pool, kind, cause, harm, random) -> list[JobHistory]:
    """Return the job under test, followed by the other jobs of its namespace and target."""

    def job(name, source, hours, nights, minute=0, harmed=None):
        at_us = (START + nights[:, None] * DAY_US + np.array(hours) * HOUR_US).ravel()
        at_us = at_us + minute * MINUTE_US
        took = np.resize(source.duration_ms, len(at_us))
        took = took * (10 * 60_000 / np.median(took))
        took = random.permutation(took) if cause == "shuffled" else took
        failing = np.full(len(at_us), USUAL_FAILING)
        is_hit = at_us // HOUR_US % 24 == 2
        is_hit &= np.isin((at_us - START) // DAY_US, [] if harmed is None else harmed)
        took = np.where(is_hit & (harm == "slower"), SLOWER * took, took)
        failing[is_hit & (harm == "failing")] = FAILING
        runs = make_runs(at_us, took, random.random(len(at_us)) < failing)
        schedule = f"{minute} {','.join(map(str, hours))} * * *"
        history = history_of(name, schedule, runs, namespace=namespace, target=namespace)
        return replace(history, job=structs.replace(history.job, id=f"{namespace}/{name}"))

    def other():
        return pool[random.integers(len(pool))]

    def some_nights():
        return nights[random.random(len(nights)) < 0.45]

    hours = KINDS[kind]
    nights = np.arange(min(NIGHTS, max(30, len(real) // len(hours))))
    busy = some_nights()
    harmed = {"bad hour": nights, "neighbour": busy}.get(cause)
    team = [
        job("subject", real, hours, nights, harmed=harmed),
        job("reindex", other(), [1], busy, 58),
    ]
    team += [job(f"bystander-{n}", other(), [1], some_nights(), 57) for n in range(BYSTANDERS)]
    if kind == "nightly":  # only other jobs of its target can show that its hour is bad
        hit = nights if cause == "bad hour" else None
        team += [job(f"sync-{n}", other(), [2, 8, 14, 20], nights, 30, hit) for n in range(2)]
    return team
