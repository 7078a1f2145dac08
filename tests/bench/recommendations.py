"""Schedule advice on real durations, with a planted bad hour or conflict, and without any.

The histories are those of `job_histories`. Each is placed on a nightly or six-hourly schedule, in a
namespace of its own with real jobs that overlap it at random and do it no harm.
"""

from __future__ import annotations

import tempfile
import time
from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime
from pathlib import Path
from zlib import crc32

import numpy as np
from msgspec import structs

from analytics.advice.advisor import recommend
from analytics.advice.job_history import JobHistory
from analytics.models.runs import Runs
from engine.core.clock import rfc3339
from tests.bench.job_histories import job_histories
from tests.bench.table import Row
from tests.kit.cluster import cluster, job, target, wait_for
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

    def member(name, source, hours, nights, minute=0, harmed=None):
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
        member("subject", real, hours, nights, harmed=harmed),
        member("reindex", other(), [1], busy, 58),
    ]
    team += [member(f"bystander-{n}", other(), [1], some_nights(), 57) for n in range(BYSTANDERS)]
    if kind == "nightly":  # only other jobs of its target can show that its hour is bad
        hit = nights if cause == "bad hour" else None
        team += [member(f"sync-{n}", other(), [2, 8, 14, 20], nights, 30, hit) for n in range(2)]
    return team


def recommendations_at_scale(jobs: int, nights: int = 60) -> Iterator[Row]:
    """Report how long a node takes to analyze many nightly jobs, and how late its runs start."""
    with (
        tempfile.TemporaryDirectory() as folder,
        target() as sink,
        cluster(Path(folder), 1) as nodes,
    ):
        node = nodes.leader()
        for first in range(0, jobs, 100):
            documents, runs = _synthetic_team(first, nights, sink.url)
            node.request("POST", "/api/v1/jobs/batch", json={"jobs": documents})
            node.request("POST", "/api/v1/history/import", json={"label": "a", "executions": runs})
        ticking = [job(f"tick-{number}", sink.url) for number in range(20)]
        node.request("POST", "/api/v1/jobs/batch", json={"jobs": ticking})
        time.sleep(60)
        began = time.time()

        def ranking():
            found = node.request("GET", "/api/v1/recommendations")
            return found["analyzed"] and found

        found = wait_for(ranking, 1800)
        ended = time.time()

    def lateness_ms(since: float, until: float) -> str:
        late = [
            1000 * (arrival.at - datetime.fromisoformat(arrival.scheduled).timestamp())
            for arrival in sink.arrivals
            if since <= arrival.at < until
        ]
        return f"{np.median(late):.0f} / {np.quantile(late, 0.99):.0f} ms"

    yield Row(f"analysis of {jobs:,} jobs with {nights} nights", f"{ended - began:.0f} s")
    yield Row(f"recommendations, for {jobs // 50} conflicts", str(len(found["recommendations"])))
    yield Row("lateness before it, p50 / p99", lateness_ms(began - 40, began))
    yield Row("lateness during it, p50 / p99", lateness_ms(began, ended))


def _synthetic_team(first: int, nights: int, url: str) -> tuple[list[dict], list[dict]]:
    """Return 100 jobs that run within 50 minutes, two of which others slow, and their runs."""
    random, today = np.random.default_rng(first), int(time.time() * 1e6) // DAY_US * DAY_US
    documents, runs = [], []
    ran = random.random((100, nights)) < np.where(np.arange(100) % 2, 1, 0.5)[:, None]
    for number in range(100):
        name, hour, minute = f"job-{number}", 1 + first // 100 % 5, number // 2
        fields = {"namespace": f"team-{first}", "schedule": f"{minute} {hour} * * *"}
        documents.append(job(name, url, enabled=False, timeout="2h", **fields))
        for night in np.flatnonzero(ran[number]).tolist():
            start = today - (night + 1) * DAY_US + hour * HOUR_US + minute * MINUTE_US
            slower = 3 if number % 50 == 1 and ran[number - 1, night] else 1
            end = start + int(10 * MINUTE_US * slower * random.lognormal(0, 0.2))
            times = {"started_at": rfc3339(start), "completed_at": rfc3339(end)}
            runs.append(
                {"namespace": f"team-{first}", "job_name": name, "status": "success"} | times
            )
    return documents, runs
