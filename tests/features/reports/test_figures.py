"""Every surface gives the same figures as pandas, for random histories."""

from contextlib import nullcontext
from datetime import UTC, datetime
from random import Random
from types import SimpleNamespace

import pandas as pd
import pytest

from app.features.assistant.questions.catalog import Catalog
from app.features.assistant.questions.planner import plan_question
from app.features.canaries.queries import canary_version_runs
from app.features.chaos.queries import DueRuns
from app.features.notifications.conditions import _error_budget_alerts
from app.features.notifications.rules import rules_of
from engine.core.clock import DAY_US, HOUR_US, rfc3339
from engine.history.export.exporter import request_reexport
from engine.model.jobs.canary import Canary, CanaryRule, TimeTrial
from engine.model.runs.outcome import STOPPED_SUFFIX
from engine.state.state import State
from engine.state.view import View
from tests.kit.api_node import open_api_node
from tests.kit.clocks import SetClock

NOW = datetime(2027, 3, 10, 12, tzinfo=UTC)
NOW_US = int(NOW.timestamp()) * 1_000_000
ENDINGS = [  # status, reason, outcome
    *[("success", "", "succeeded")] * 4,
    ("failed", "attempts used up", "failed"),
    ("failed", f"exit status 1{STOPPED_SUFFIX}", "skipped"),
    ("unknown", "the leader was lost", "failed"),
    ("cancelled", "cancelled by ann", "skipped"),
    ("cancelled", "replaced by exe_2", "missed"),
    ("skipped", "missed: the scheduler was down", "missed"),
    ("skipped", "paused by ann", "skipped"),
]
BUDGET_RULE = {"namespace": "shop", "on": ["budget"], "channels": ["ops"]}
TRIGGERS = ("schedule", "schedule", "manual", "replay", "event", "workflow", "backfill")


def random_history(random, jobs):
    for number in range(400):
        name, (status, reason, outcome) = random.choice([*jobs]), random.choice(ENDINGS)
        ended_us = NOW_US - random.randrange(1, 16 * DAY_US)
        took_us = None if status == "skipped" else random.randrange(9 * HOUR_US)
        started_us = None if took_us is None else ended_us - took_us
        late_us = random.randrange(90_000_000)
        yield {
            "raft_index": 1,
            "raft_pos": number,
            "recorded_at": pd.Timestamp(ended_us, unit="us"),
            "id": f"exe_{number}",
            "job_id": jobs[name],
            "job_name": name,
            "namespace": "shop",
            "job_version": 1,
            "status": status,
            "reason": reason,
            "trigger": random.choice(TRIGGERS),
            "scheduled_time": pd.Timestamp((started_us or ended_us) - late_us, unit="us"),
            "started_at": pd.to_datetime(started_us, unit="us"),
            "completed_at": pd.Timestamp(ended_us, unit="us"),
            "duration_ms": None if took_us is None else took_us / 1000,
            "lateness_ms": None if took_us is None else late_us / 1000,
            "attempts": int(status != "skipped"),
            "error": "",
            "url": "https://example.com/",
            "method": "GET",
            "tags": "{}",
            "fires": random.randrange(1, 40) if status == "skipped" else 1,
            "outcome": outcome,
        }


def figures_of(rows):
    ran, count = rows[rows.status != "skipped"], rows.groupby("outcome").fires.sum()
    return {
        "runs": len(ran),
        "failed": count["failed"],
        "missed": count["missed"],
        "skipped": rows[rows.status == "skipped"].fires.sum(),
        "rate": count["succeeded"] / count[["succeeded", "failed", "missed"]].sum(),
        "p95": ran.duration_ms.quantile(0.95),
        "late": ran[ran.trigger == "schedule"].lateness_ms.quantile(0.95),
    }


def rules_with_alerts(api_node, tallies):
    view = api_node.store.view
    return [
        rule.key.rpartition("/")[2]
        for rule in rules_of(view)
        if any(_error_budget_alerts(view, rule, tallies, NOW_US))
    ]


def check_canary(api_node, rows):
    """A canary compares the runs that started, and a trial also the fire times that did not."""
    rows = rows[rows.trigger.isin(["schedule", "event"]) & (rows.outcome != "skipped")]
    no_jobs = View(State(), nullcontext())
    trial = TimeTrial(is_later=True, period_us=DAY_US)
    for kind, compared in ((None, rows[rows.started_at.notna()]), (trial, rows)):
        canary = Canary(base=1, version=2, rule=CanaryRule(steps=(50,), trial=kind), begun_us=(0,))
        # Without the job, a trial does not narrow the runs to the times of its two schedules.
        runs = canary_version_runs(api_node.history, no_jobs, rows.job_id.iloc[0], canary)
        assert len(runs) == compared.fires.sum()
        assert sum(runs["went_well"].to_pylist()) == (compared.outcome == "succeeded").sum()


def check_experiment(api_node, rows):
    count = rows[rows.trigger != "backfill"].groupby("outcome").fires.sum()
    due = DueRuns(api_node.store.view, api_node.history, "shop", ["feed"], 0, NOW_US)
    total, (point,) = due.count([]), due.points(NOW_US)
    for counted in (total, SimpleNamespace(**point)):
        assert (counted.runs - counted.failed, counted.failed) == (count.succeeded, count.failed)
        assert counted.missed + counted.skipped + total.excluded == count.missed + count.skipped


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
async def test_every_surface_agrees_with_pandas(tmp_path, seed):
    clock = SetClock()
    clock.wall = NOW_US
    async with open_api_node(tmp_path, clock=clock) as (api_node, client):

        async def call(path, document=None):
            method = "POST" if document else "GET"
            response = await client.request(method, f"/api/v1/{path}", json=document)
            assert response.is_success, response.text
            return response.json()["data"]

        async def ask(question):
            plan = plan_question(question, NOW, Catalog([("shop", "feed")]))
            return (await call("sql", {"sql": plan.sql()}))["rows"][0][0]

        jobs = {}
        for name in ("feed", "backup"):
            job = {"name": name, "namespace": "shop", "schedule": "@daily", "enabled": True}
            jobs[name] = (await call("jobs", job | {"webhook": {"url": "http://x/"}}))["id"]
        await call(
            "channels", {"name": "ops", "namespace": "shop", "address": "json://127.0.0.1:9/"}
        )
        await call("rates", {"name": "calls", "call": 1})
        frame = pd.DataFrame(
            random_history(Random(seed), jobs | {"feed.load": f"{jobs['feed']}.load"})
        )
        assert api_node.history.wait_for(api_node.store.index, 60)
        with api_node.history.exclusive_transaction() as db:
            db.register("frame", frame.drop(columns="outcome"))
            db.execute("INSERT INTO executions BY NAME FROM frame")
            request_reexport(db, 1)
        api_node.export()

        week = frame[frame.completed_at >= pd.Timestamp(NOW_US - 7 * DAY_US, unit="us")]
        everything, feed = (
            figures_of(week[week.job_name.isin(names)]) for names in (jobs, ["feed"])
        )
        period = f"from={rfc3339(NOW_US - 7 * DAY_US)}&to={rfc3339(NOW_US)}"
        overview, stats = (
            await call("overview?window=7d"),
            await call("jobs/shop/feed/stats?window=7d"),
        )
        reports = {
            kind: await call(f"reports/{kind}?{period}")
            for kind in ("weekly", "reliability", "failures", "capacity")
        }
        headline = {
            (kind, figure["title"]): figure["value"]
            for kind, report in reports.items()
            for figure in report["figures"]
        }
        by_job = next(
            row
            for row in reports["weekly"]["sections"][1]["tables"][0]["rows"]
            if row[0] == "shop/feed"
        )
        tallies = api_node.queries.tallies(NOW_US - 7 * DAY_US)
        assert tallies.keys() == set(jobs.values())
        evaluated, lost = tallies[jobs["feed"]]
        in_week = "in the last 7 days"
        observed = [
            (
                everything["runs"],
                overview["runs"],
                headline["weekly", "Runs"],
                headline["capacity", "Runs"],
                await ask(f"how many runs ran {in_week}"),
            ),
            (
                everything["failed"],
                overview["failures"],
                headline["weekly", "Failed"],
                headline["failures", "Failures"],
                await ask(f"how many runs failed {in_week}"),
            ),
            (
                everything["missed"],
                overview["missed"],
                headline["weekly", "Missed"],
                await ask(f"how many runs were missed {in_week}"),
            ),
            (
                everything["rate"],
                overview["success_rate"],
                headline["weekly", "Success"],
                headline["reliability", "Success"],
            ),
            (round(100 * everything["rate"], 2), await ask(f"success rate {in_week}")),
            (
                everything["late"],
                overview["lateness_ms"]["p95"],
                headline["weekly", "Lateness P95"],
            ),
            (feed["rate"], stats["success_rate"], 1 - lost / evaluated),
            (feed["runs"], stats["runs"], by_job[1]),
            (feed["failed"], stats["failed"], by_job[3]),
            (
                feed["skipped"],
                by_job[4],
                await ask(f"how many runs of feed were skipped {in_week}"),
            ),
            (
                feed["p95"],
                stats["duration_ms"]["p95"],
                by_job[6],
                await ask(f"p95 duration of feed {in_week}"),
            ),
        ]
        for expected, *actual in observed:
            assert actual == pytest.approx([expected] * len(actual))

        for name, margin in (("met", -0.01), ("unmet", 0.01)):
            objective = 100 * stats["success_rate"] + margin
            await call("rules", {"name": name, **BUDGET_RULE, "objective": objective})
        assert rules_with_alerts(api_node, {jobs["feed"]: (evaluated, lost)}) == ["unmet"]
        check_canary(api_node, frame[frame.job_name == "feed"])
        check_experiment(api_node, frame[frame.job_name == "feed"])

        automatic = frame.trigger.isin(["schedule", "event", "workflow"])
        expected = figures_of(frame[(frame.job_name == "feed") & automatic])
        statistics = await call("jobs/shop/feed/statistics")
        assert (statistics["runs"], statistics["failed"]) == (expected["runs"], expected["failed"])
        march = frame[(frame.completed_at >= "2027-03-01") & (frame.status != "skipped")]
        priced = await call(
            "sql", {"sql": "SELECT sum(runs), sum(cost) FROM costs WHERE day >= '2027-03-01'"}
        )
        costs = await call("cost/summary")
        assert priced["rows"] == [[len(march), pytest.approx(costs["total_cost"], abs=0.01)]]
