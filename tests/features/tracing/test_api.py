"""Tests that the API returns a link to a run's trace."""

from __future__ import annotations

from pathlib import Path

from app.config.load import load_config
from engine.model.runs.execution import AttemptOutcome
from engine.state.messages.executions import TriggerJob
from engine.state.messages.jobs import CreateJobs
from tests.kit.door import scratch_door
from tests.kit.jobs import new_job

TRACES = {"endpoint": "http://127.0.0.1:9", "link": "http://t/{trace_id}", "successes": 0.0}


async def test_a_run_has_a_trace_url_only_if_its_trace_was_sampled(tmp_path: Path) -> None:
    config = load_config(None, {"cluster": {"data_dir": str(tmp_path)}, "traces": TRACES})
    async with scratch_door(tmp_path, config) as (door, client):
        job = new_job("a", next_us=1 << 60, retry_policy={"max_attempts": 1})
        door.store.apply(CreateJobs(jobs=(job,)))

        async def seen(run: str) -> str:
            response = await client.get(f"/api/v1/executions/{run}")
            return str(response.json()["data"]["trace_url"])

        for run, outcome in (("exe_1", AttemptOutcome.FAILED), ("exe_2", AttemptOutcome.SUCCESS)):
            door.store.apply(TriggerJob(job_id="job_a", execution_id=run))
            door.begin(run)
            assert await seen(run) == "", "nothing was sent of it so far"
            door.finish(run, outcome)
        assert (await seen("exe_1")).startswith("http://t/")
        assert await seen("exe_2") == ""
