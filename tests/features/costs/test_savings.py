"""Tests for savings recommendations based on run history."""

from __future__ import annotations

import threading

import orjson

from analytics.cost.prices import Rate
from app.features.costs.breakdown import CostSource
from app.features.costs.savings import recommend_savings
from engine.model.jobs.job_document import job_document
from engine.model.kinds.rate import RateSpec
from engine.state.view import View
from tests.kit.jobs import DAY, Log, new_job
from tests.kit.paid_runs import PaidRuns, Run

NOW = 100 * DAY
CONTAINER_DISPATCH = {"type": "container", "container": {"image": "a", "memory": 1024}}


def test_oversized_container_gets_a_smaller_memory_recommendation() -> None:
    log = Log().with_jobs(
        new_job("a", webhook=None, dispatch=CONTAINER_DISPATCH, schedule="@yearly")
    )
    view = View(log.state, threading.Lock())
    history = PaidRuns([Run("a", NOW - day * DAY // 2, (3_600_000.0,)) for day in range(1, 54)])
    config = orjson.dumps(job_document(log.state.jobs["job_a"])).decode()
    values = "(job_id, version, change, config) VALUES ('job_a', 1, 'created', ?)"
    history.db.execute(f"INSERT INTO job_versions {values}", [config])
    rates = (Rate("own", RateSpec(cpu_hour=0.03, gib_hour=0.01)),)
    try:
        for used, expected in ((100, ["used 100 of 1024 MiB; 192 are enough"]), (900, [])):
            trace = orjson.dumps([["request", 1, {}], ["response", 9, {"memory": used}]]).decode()
            history.db.execute("UPDATE attempts SET trace = ?", [trace])
            savings = recommend_savings(CostSource(view, history, rates), NOW)["savings"]
            assert [saving["summary"] for saving in savings] == expected
            # Over 53 hours, memory is a quarter of the cost, and 13/16 of that is saved.
            assert [saving["saves"] for saving in savings] == [0.43] * len(expected)
    finally:
        history.db.execute("DELETE FROM job_versions")
