"""Tests for the views that have what runs reported."""

import json

import numpy as np
import pandas as pd

from tests.kit.chart_history import ChartHistory, random_runs


def test_a_run_has_its_metrics_and_last_outputs_and_their_times_merge():
    runs = random_runs(np.random.default_rng(1), 2, 10**15, 2 * 10**15, jobs=1)
    runs = runs.assign(attempts=2, scheduled_time=runs.started_at)
    first = runs[:1].rename(columns={"id": "execution_id"})
    metrics = first[["execution_id", "job_id", "job_name", "namespace", "scheduled_time", "d"]]
    reports = [
        first[["execution_id"]].assign(attempt=attempt, outputs=json.dumps({"commit": commit}))
        for attempt, commit in ((1, "old"), (2, "new"))
    ]
    history = ChartHistory().fill(
        executions=runs,
        run_metrics=metrics.assign(name="auc", value=0.9),
        attempt_reports=pd.concat(reports),
    )
    results = history.frame("FROM run_results ORDER BY id")
    assert [*map(json.loads, results.metrics)] == [{"auc": 0.9}, {}]
    assert [*map(json.loads, results.outputs)] == [{"commit": "new"}, {}]
    merged = results.merge(history.frame("FROM metric_values"), on=["job", "scheduled_time"])
    assert merged[["id", "job", "value"]].to_numpy().tolist() == [["exe_0", "shop/job-0", 0.9]]


def test_an_imported_run_has_the_metrics_that_were_recorded_on_a_later_day():
    runs = random_runs(np.random.default_rng(1), 1, 10**15, 2 * 10**15, jobs=1)
    runs = runs.assign(scheduled_time=runs.started_at)
    metrics = runs.rename(columns={"id": "execution_id"})[["execution_id", "scheduled_time"]]
    recorded = metrics.assign(name="rows", value=12.0, d=pd.Timestamp("2040-01-01").date())
    history = ChartHistory().fill(executions=runs, run_metrics=recorded)
    assert [*map(json.loads, history.frame("FROM run_results").metrics)] == [{"rows": 12}]
