"""Retention leaves each period's current result, unless the policy names results."""

import asyncio

import pytest

from engine.core.clock import DAY_US
from engine.history.retention.policy import prune
from engine.state.deleted_jobs import KEPT_US
from tests.kit.pipeline import open_pipeline

DAILY = {"schedule": "0 2 * * *", "covers": "previous-day", "command": "true"}
LEAVE_FILES = """
INSERT INTO run_files (raft_index, raft_pos, recorded_at, execution_id, job_id, namespace, attempt,
    name, size_bytes, digest)
SELECT raft_index, raft_pos, recorded_at, id, job_id, namespace, attempts, 't.csv', 1, sha256(id)
FROM executions WHERE job_name = 'sales'
"""


@pytest.fixture
async def pipeline(tmp_path):
    async with open_pipeline(tmp_path) as pipeline:
        yield pipeline


@pytest.fixture
async def history(pipeline):
    """Three days of a job with files, one of them run twice, and of a job without."""
    for name in ("sales", "ping"):
        await pipeline.call("jobs", DAILY | {"name": name})
    pipeline.run_until("13 09:00")
    await pipeline.run_date("sales", 11)
    history = pipeline.api_node.history
    assert history.wait_for(pipeline.view.applied_index, 10)
    with history.cursor() as db:
        db.execute(LEAVE_FILES)
    return history


async def runs_left(pipeline, history, **policy):
    await pipeline.call("retention_policies", {"name": "default", "keep": "1d", **policy})
    later_us = pipeline.api_node.clock.now_us() + 100 * DAY_US
    await asyncio.to_thread(prune, history, history.retention, history.watermark, later_us)
    with history.cursor() as db:
        runs = db.execute("SELECT job_name, trigger FROM executions ORDER BY ALL").fetchall()
        assert db.execute("SELECT count(*) FROM run_files").fetchall() == [(len(runs),)]
    return runs


@pytest.mark.parametrize(
    "policy",
    [{}, {"results": "200d"}, {"results": "2d", "rules": [{"job": "default/sales", "keep": "1d"}]}],
)
async def test_only_the_current_results_outlast_their_runs(pipeline, history, policy):
    current = [("sales", "backfill"), ("sales", "schedule"), ("sales", "schedule")]
    assert await runs_left(pipeline, history, **policy) == current


@pytest.mark.parametrize(
    "policy",
    [{"results": "30d"}, {"rules": [{"namespace": "default", "keep": "1d", "results": "1d"}]}],
)
async def test_a_policy_that_names_results_deletes_them(pipeline, history, policy):
    assert await runs_left(pipeline, history, **policy) == []


async def test_results_cannot_expire_before_their_runs(pipeline):
    await pipeline.call("retention_policies", {"name": "default", "results": "30d"}, status=400)


async def test_a_deleted_job_keeps_its_results_while_it_can_be_restored(pipeline, history):
    await pipeline.call("jobs/default/sales", method="DELETE")
    assert history.wait_for(pipeline.view.applied_index, 10)
    assert len(await runs_left(pipeline, history)) == 3
    for _ in range(70):  # after a leap, nothing would expire
        pipeline.api_node.clock.pass_(KEPT_US // 60)
        pipeline.settle()
    kept = history.kept_results(history.retention, pipeline.api_node.clock.now_us())
    assert not kept.open_runs
