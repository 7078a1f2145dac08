"""Measures how often the comparison of selected runs finds a planted cause, or invents one.

A cause applies to 10 to 35 % of a job's runs, and makes them 1.5 to 3 times as slow. The slowest
10 to 25 % are selected. For a random selection, the causes have no effect.
"""

import json
from collections import Counter

import numpy as np
import pandas as pd

from app.features.explore.schemas import RunSelection
from app.features.explore.selection import selected_runs
from engine.model.run_view import RunView
from tests.bench.table import Row
from tests.kit.chart_history import ChartHistory, period_of, random_runs

CAUSES = ("host", "version", "weekday", "input region", "metric:rows", "neighbor:shop/rival")
PERIOD = period_of("2026-06-01", "2026-08-30")


def first_difference(history, seed, cause=None):
    """Return the name of the difference that is ranked first, or None."""
    rng = np.random.default_rng(seed)
    count, share = int(rng.choice([90, 90, 300, 1000])), rng.uniform(0.1, 0.35)
    runs = random_runs(rng, count, PERIOD.since_us, PERIOD.until_us, jobs=1)
    runs["job_version"] = 1 + (runs.started_at.rank(pct=True) > 1 - share)
    regions, rows = rng.choice([*"abcde"], count), rng.lognormal(9, 0.5, count)
    has_rival = rng.random(count) < share
    affected = (
        runs.node_id == "n2",
        runs.job_version == 2,
        runs.started_at.dt.day_of_week == seed % 7,
        regions == "c",
        rows > np.quantile(rows, 1 - share),
        has_rival,
    )
    factors = np.where(affected[CAUSES.index(cause)], rng.uniform(1.5, 3), 1) if cause else 1
    runs["duration_ms"] = np.round(rng.lognormal(12, 0.2, count) * factors)
    runs["completed_at"] = runs.started_at + pd.to_timedelta(runs.duration_ms, unit="ms")
    neighbors = {"rival": has_rival} | {f"other-{n}": rng.random(count) < 0.3 for n in range(10)}
    others = [
        runs[own].assign(id=name + runs.id, job_id=name, job_name=name)
        for name, own in neighbors.items()
    ]
    keys = pd.DataFrame({"execution_id": runs.id, "d": runs.d})
    inputs = [
        {"inputs": {"region": region, "day": str(day)}}
        for region, day in zip(regions, runs.d, strict=True)
    ]
    history.fill(
        executions=pd.concat([runs, *others]),
        run_metrics=pd.concat(
            [
                keys.assign(name="rows", value=rows),
                keys.assign(name="files", value=rng.poisson(9, count)),
            ]
        ),
        run_contexts=keys.assign(data=[*map(json.dumps, inputs)]),
    )
    slowest = RunSelection(value=[runs.duration_ms.quantile(rng.uniform(0.75, 0.9)), 1e12])
    view = RunView(jobs=["job-0"])
    found = selected_runs(history.run, view, PERIOD, slowest, lambda codes: {})["differences"]
    return found[0]["name"] if found else None


def differences(cases, first_seed=1000):
    history, found, invented = ChartHistory(), Counter(), 0
    for seed in range(first_seed, first_seed + cases):
        cause = CAUSES[seed % len(CAUSES)]
        found[cause] += first_difference(history, seed, cause) == cause
        invented += first_difference(history, seed) is not None
    for cause, count in found.items():
        yield Row(f"the planted cause is first: {cause}", f"{count} of {cases // len(CAUSES)}")
    yield Row("random selections with a difference", f"{invented} of {cases}")
