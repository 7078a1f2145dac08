"""Tests that explanations, forecasts and plans predict the runs that the scheduler blocks."""

from __future__ import annotations

from typing import Any

import pytest

from app.client.actors import done_by
from engine.core.clock import DAY_US, HOUR_US, rfc3339
from engine.model.runs.execution import AttemptOutcome
from engine.state.messages.executions import Fire, Skip, StartExecutions
from tests.kit.features.forecasts import data
from tests.kit.features.upcoming_runs import NIGHTLY, NIGHTS, NOW_US, TONIGHT_US, Cluster
from tests.kit.features.upcoming_runs import cluster as cluster

FRIDAYS = "0 3 * * 5"
"""`NOW_US` is on a Wednesday."""


async def why(cluster: Cluster, name: str, at_us: int = TONIGHT_US) -> Any:
    return await data(cluster.client, f"jobs/default/{name}/why", at=rfc3339(at_us))


async def batch(cluster: Cluster, name: str, at_us: int = TONIGHT_US, **query: Any) -> Any:
    window = {"since": rfc3339(at_us - HOUR_US), "by": rfc3339(at_us + 6 * HOUR_US)}
    return await data(cluster.client, "forecasts/batch", job=f"default/{name}", **window, **query)


async def plan(cluster: Cluster, name: str, **changes: Any) -> Any:
    document = await data(cluster.client, f"workflows/default/{name}") | changes
    response = await cluster.client.post("/api/v1/workflows/plan?by=23:59", json=document)
    assert response.is_success, response.text
    return response.json()["data"]


def run_jobs(
    cluster: Cluster, names: list[str], until_us: int, monkeypatch: pytest.MonkeyPatch
) -> set[tuple[str, int]]:
    """Claim the fire times before `until_us`, and return those that the state machine ran.

    Jobs with the same fire time are claimed in the given order. Those called `failing` fail.
    """
    api_node, view, ran = cluster.api_node, cluster.api_node.store.view, set()
    jobs = [view.job(f"default/{name}") for name in names]
    while True:
        job = min(jobs, key=lambda job: view.next_us(job.id) or until_us)
        if (fire_us := view.next_us(job.id) or until_us) >= until_us:
            return ran
        monkeypatch.setattr(api_node.clock, "now_us", lambda now_us=fire_us: now_us)
        next_us = view.fires(job).next_after(fire_us)
        if view.held_at(job, fire_us):
            skip = Skip(job.id, job.generation, fire_us, fire_us, 1, next_us, "paused")
            api_node.store.apply(StartExecutions(epoch=view.epoch, skips=(skip,)))
        else:
            fire = Fire(job.id, job.generation, fire_us, next_us)
            api_node.store.apply(StartExecutions(epoch=view.epoch, fires=(fire,)))
        assert view.next_us(job.id) == next_us
        for run in view.open_executions(job.id):
            fails = job.name == "failing"
            api_node.finish(run.id, AttemptOutcome.FAILED if fails else AttemptOutcome.SUCCESS)
            ran.add((job.name, fire_us))


async def test_predictions_agree_with_the_scheduler(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    upstream = {
        "manual": {"schedule": "@manually"},
        "later": {"starts_at": rfc3339(NOW_US + 3 * DAY_US)},
        "paused": {},
        "weekly": {"schedule": FRIDAYS, "dependencies": ["paused"]},
        "disabled": {},
    }
    dependents = {
        "after-manual": ["manual"],
        "after-later": ["later"],
        "after-paused": ["paused"],
        "after-disabled": ["disabled"],
        "chain": ["after-paused"],
        "after-weekly": ["weekly"],
        "either": {"depends_on": ["later", "chain"], "condition": "any_success"},
        "regardless": {"depends_on": ["manual"], "condition": "all_complete"},
    }
    for name, spec in upstream.items():
        await cluster.add(name, **spec)
    for name, dependencies in dependents.items():
        await cluster.add(name, dependencies=dependencies)
    await cluster.pause("paused", 1, 3)
    await cluster.post("jobs/default/disabled/disable")
    nights = [TONIGHT_US + day * DAY_US for day in range(20)]
    checked = [(name, at_us) for name in dependents for at_us in (nights[1], nights[4])]
    explained = {run for run in checked if (await why(cluster, *run))["verdict"] == "planned"}
    in_time = {run for run in checked if (await batch(cluster, *run))["by_share"] > 0.5}
    dollars = cluster.dollars()
    assert "paused by" in (await why(cluster, "chain", nights[1]))["summary"]
    (warning,) = (await batch(cluster, "after-manual"))["warnings"]
    assert "default/manual was not run (it had no fire time)" in warning["summary"]

    ran = run_jobs(cluster, [*upstream, *dependents], nights[-1] + 1, monkeypatch)
    assert explained == in_time == ran.intersection(checked)
    for name in dependents:
        assert dollars[name] == sum((name, at_us) in ran for at_us in nights), name
    assert (dollars["after-manual"], dollars["after-later"], dollars["chain"]) == (0, 17, 17)


async def test_a_past_result_counts_until_the_next_fire_time_or_a_rerun(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    await cluster.add("failing", schedule=FRIDAYS, retry_policy={"max_attempts": 1})
    await cluster.add("strict", dependencies=["failing"])
    await cluster.add("chain", dependencies=["strict"])
    any_result = {"depends_on": ["failing"], "condition": "any_complete"}
    await cluster.add("lenient", dependencies=any_result)
    friday_us = TONIGHT_US + 2 * DAY_US
    run_jobs(cluster, ["failing", "strict", "chain", "lenient"], friday_us, monkeypatch)
    assert "default/failing did not succeed" in (await why(cluster, "chain", friday_us))["summary"]
    assert (await why(cluster, "chain", friday_us + 7 * DAY_US))["verdict"] == "planned"
    assert (await why(cluster, "lenient", friday_us))["verdict"] == "planned"
    await cluster.post("jobs/default/failing/trigger")
    assert (await why(cluster, "chain", friday_us))["verdict"] == "planned"


async def test_disabled_dependency_blocks_nothing_if_it_is_treated_as_enabled(
    cluster: Cluster,
) -> None:
    await cluster.add("off", enabled=False)
    await cluster.add("report", dependencies=["off"])
    forecast = await batch(cluster, "report", disabled=True)
    assert (forecast["by_share"], forecast["warnings"]) == (1, [])


async def test_a_paused_step_is_reported_and_not_charged(cluster: Cluster) -> None:
    await cluster.add("step", schedule="@manually")
    await cluster.add_workflow("flow", load={"type": "job", "config": {"job": "step"}})
    inner = {"type": "sub_workflow", "config": {"workflow": "flow"}}
    await cluster.post("workflows", name="outer", nodes={"inner": inner})
    cluster.record("flow", NIGHTS)
    assert (await plan(cluster, "flow"))["warnings"] == []
    assert cluster.dollars()["flow"] == 20
    await cluster.post("pauses", scope="job:default/step", note="migration")
    planned = await plan(cluster, "flow")
    (in_batch,) = (await batch(cluster, "flow"))["warnings"]
    (nested,) = (await plan(cluster, "outer"))["warnings"]
    for warning in (*planned["warnings"], in_batch["summary"], nested):
        assert "default/step" in warning
        assert "migration" in warning
    assert done_by(planned)[0].startswith("would finish in time")
    assert cluster.dollars()["flow"] == 0


async def test_a_plan_reports_why_the_workflow_will_not_start(cluster: Cluster) -> None:
    await cluster.add("extract")
    nodes = {"wait": {"type": "delay", "config": {"duration": "1m"}}}
    await cluster.post("workflows", name="flow", nodes=nodes, dependencies=["extract"], **NIGHTLY)
    assert (await plan(cluster, "flow"))["warnings"] == []
    await cluster.post("pauses", scope="job:default/extract", note="migration")
    (warning,) = (await plan(cluster, "flow"))["warnings"]
    assert "default/extract" in warning
    assert "migration" in warning
    assert (await plan(cluster, "flow", dependencies=None))["warnings"] == []
    await cluster.post("pauses", scope="job:default/flow", note="audit")
    (warning,) = (await plan(cluster, "flow"))["warnings"]
    assert "audit" in warning
