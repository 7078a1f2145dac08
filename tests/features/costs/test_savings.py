"""Advice on what runs cost, over a history that has them."""

from __future__ import annotations

import threading

import orjson

from analytics.cost.prices import Rate
from app.features.costs.breakdown import CostSource
from app.features.costs.savings import recommend_savings
from engine.model.jobs.document import job_document
from engine.model.kinds.rate import RateSpec
from engine.state.view import View
from tests.kit.jobs import DAY, Log, new_job
from tests.kit.paid_runs import PaidRuns, Run

NOW = 100 * DAY
GIVEN = {"type": "container", "container": {"image": "a", "memory": 1024}}


def test_a_container_needs_no_more_than_it_ever_used() -> None:
    log = Log().with_jobs(new_job("a", webhook=None, dispatch=GIVEN, schedule="@yearly"))
    view = View(log.state, threading.Lock())
    history = PaidRuns([Run("a", NOW - day * DAY // 2, (3_600_000.0,)) for day in range(1, 54)])
    config = orjson.dumps(job_document(log.state.jobs["job_a"])).decode()
    values = "(job_id, version, change, config) VALUES ('job_a', 1, 'created', ?)"
    history.db.execute(f"INSERT INTO job_versions {values}", [config])
    rates = (Rate("own", RateSpec(cpu_hour=0.03, gib_hour=0.01)),)
    try:
        for used, words in ((100, ["used 100 of 1024 MiB; 192 are enough"]), (900, [])):
            trace = orjson.dumps([["request", 1, {}], ["response", 9, {"memory": used}]]).decode()
            history.db.execute("UPDATE attempts SET trace = ?", [trace])
            found = recommend_savings(CostSource(view, history, rates), NOW)["savings"]
            assert [one["words"] for one in found] == words
            # 53 hours, of which memory is a quarter, and 13 of 16 parts of that are spared.
            assert [one["saves"] for one in found] == [0.43] * len(words)
    finally:
        history.db.execute("DELETE FROM job_versions")
