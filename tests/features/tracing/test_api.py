"""Tests that the API returns a link to a run's trace."""

from __future__ import annotations

from pathlib import Path

from app.config.load import load_config
from engine.model.runs.execution import AttemptOutcome
from engine.state.messages.executions import TriggerJob
from engine.state.messages.jobs import CreateJobs
from tests.kit.api_node import scratch_api_node
from tests.kit.jobs import new_job

TRACES = {"endpoint": "http://127.0.0.1:9", "link": "http://t/{trace_id}", "sample_ratio": 0.0}


async def test_a_run_has_a_trace_url_only_if_its_trace_was_sampled(tmp_path: Path) -> None:
    config = load_config(None, {"cluster": {"data_dir": str(tmp_path)}, "traces": TRACES})
    async with scratch_api_node(tmp_path, config) as (api_node, client):
        job = new_job("a", next_us=1 << 60, retry_policy={"max_attempts": 1})
        api_node.store.apply(CreateJobs(jobs=(job,)))

        async def seen(run: str) -> str:
            response = await client.get(f"/api/v1/executions/{run}")
            return str(response.json()["data"]["trace_url"])

        for run, outcome in (("exe_1", AttemptOutcome.FAILED), ("exe_2", AttemptOutcome.SUCCESS)):
            api_node.store.apply(TriggerJob(job_id="job_a", execution_id=run))
            api_node.begin(run)
            assert await seen(run) == "", "nothing was sent of it so far"
            api_node.finish(run, outcome)
        assert (await seen("exe_1")).startswith("http://t/")
        assert await seen("exe_2") == ""
