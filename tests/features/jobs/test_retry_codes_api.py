"""Tests for which jobs are retried after a permanent error response such as 404."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from msgspec import structs

from tests.kit.cluster import wait_for
from tests.kit.engine.http_bench import Bench, request, scripted_target
from tests.kit.engine.http_targets import answer
from tests.kit.jobs import SECOND

JOBS = "/api/v1/jobs"
JOB = f"{JOBS}/default/nightly"
DOCUMENT = {
    "name": "nightly",
    "schedule": "@every 10s",
    "webhook": {"url": "http://127.0.0.1:9/run"},
}
POLICY = {"retry_policy": {"max_attempts": 5}}
RETRIED = DOCUMENT["webhook"] | {"retry_codes": ["404"]}


@pytest.fixture
def is_retried(api_node) -> Iterator:
    """Function that dispatches a job to a 404 target and returns whether it is retried."""
    bench = Bench()

    def is_retried(ref: str = "default/nightly") -> bool:
        job = api_node.store.view.job(ref)
        with scripted_target(answer("404 Not Found")) as (url, _):
            attempt = request("exe_1", webhook={"url": url})
            spec = structs.replace(job.spec, webhook=structs.replace(job.spec.webhook, url=url))
            bench.worker.submit([structs.replace(attempt, job=structs.replace(job, spec=spec))])
            wait_for(lambda: bench.results)
        result = bench.results.pop()
        assert result.status_code == 404
        return result.retry_after_us is not None

    yield is_retried
    bench.worker.stop(SECOND)


async def test_only_retry_codes_make_a_job_retry(client, is_retried) -> None:
    (await client.post(JOBS, json=DOCUMENT | POLICY)).raise_for_status()
    assert not is_retried()
    (await client.patch(JOB, json={"webhook": RETRIED})).raise_for_status()
    assert is_retried()
    (await client.patch(JOB, json={"timeout": "2m"})).raise_for_status()
    assert is_retried()
    (await client.put(JOB, json=DOCUMENT | {"timeout": "2m"})).raise_for_status()
    assert not is_retried()


async def test_each_workflow_step_has_its_own_retry_codes(client, is_retried) -> None:
    nodes = {
        "plain": {"type": "http", "config": DOCUMENT["webhook"], **POLICY},
        "own": {"type": "http", "config": RETRIED},
    }
    workflow = {"type": "workflow", "workflow": {"nodes": nodes}}
    created = await client.post(
        JOBS, json={"name": "a", "schedule": "@daily", "dispatch": workflow}
    )
    job_id = created.json()["data"]["id"]
    assert (is_retried(f"{job_id}.plain"), is_retried(f"{job_id}.own")) == (False, True)
