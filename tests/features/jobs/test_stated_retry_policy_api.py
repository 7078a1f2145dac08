"""Tests for which jobs are retried after a permanent error response such as 404."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from msgspec import structs

from engine.state.messages.jobs import CreateJobs
from tests.kit.cluster import wait_for
from tests.kit.engine.http_bench import Bench, request, scripted_target
from tests.kit.engine.http_targets import answer
from tests.kit.jobs import SECOND, new_job

JOBS = "/api/v1/jobs"
JOB = f"{JOBS}/default/nightly"
DOCUMENT = {
    "name": "nightly",
    "schedule": "@every 10s",
    "webhook": {"url": "http://127.0.0.1:9/run"},
}
EXPLICIT_POLICY = {"retry_policy": {"max_attempts": 3}}
"""The same values as the default policy."""


@pytest.fixture
def is_retried(api_node) -> Iterator:
    """Function that dispatches a job to a 404 target and returns whether it is retried."""
    bench = Bench()

    def is_retried(ref: str = "default/nightly") -> bool:
        job = api_node.store.view.job(ref)
        with scripted_target(answer("404 Not Found")) as (url, _):
            attempt = request("exe_1", webhook={"url": url})
            spec = structs.replace(job.spec, webhook=attempt.job.spec.webhook)
            bench.worker.submit([structs.replace(attempt, job=structs.replace(job, spec=spec))])
            wait_for(lambda: bench.results)
        result = bench.results.pop()
        assert result.status_code == 404
        return result.retry_after_us is not None

    yield is_retried
    bench.worker.stop(SECOND)


async def test_an_explicit_policy_applies_even_if_it_equals_the_default(client, is_retried) -> None:
    (await client.post(JOBS, json=DOCUMENT | EXPLICIT_POLICY)).raise_for_status()
    assert is_retried()
    (await client.patch(JOB, json={"timeout": "2m"})).raise_for_status()
    assert is_retried()
    (await client.put(JOB, json=DOCUMENT | {"timeout": "2m"})).raise_for_status()
    assert not is_retried()


async def test_a_job_has_no_explicit_policy_until_one_is_set(client, is_retried) -> None:
    (await client.post(JOBS, json=DOCUMENT)).raise_for_status()
    assert not is_retried()
    read_back = (await client.get(JOB)).json()["data"]
    (await client.put(JOB, json=read_back | {"description": "edited"})).raise_for_status()
    assert not is_retried()
    (await client.patch(JOB, json=EXPLICIT_POLICY)).raise_for_status()
    assert is_retried()


async def test_a_job_from_an_earlier_release_is_treated_as_having_an_explicit_policy(
    api_node, client, is_retried
) -> None:
    api_node.store.apply(
        CreateJobs(jobs=(new_job("nightly", api_node.clock.now_us() + 3600 * SECOND),))
    )
    assert is_retried()
    for document in (DOCUMENT, DOCUMENT | EXPLICIT_POLICY):
        assert (await client.put(JOB, json=document)).json()["data"]["version"] == 1
    (await client.patch(JOB, json={"timeout": "2m"})).raise_for_status()
    assert is_retried()


async def test_each_workflow_step_has_its_own_retry_policy(api_node, client, is_retried) -> None:
    step = {"type": "http", "config": DOCUMENT["webhook"]}
    workflow = {
        "type": "workflow",
        "workflow": {"nodes": {"plain": step, "own": step | EXPLICIT_POLICY}},
    }
    created = await client.post(
        JOBS, json={"name": "a", "schedule": "@daily", "dispatch": workflow}
    )
    job_id = created.json()["data"]["id"]
    assert (is_retried(f"{job_id}.plain"), is_retried(f"{job_id}.own")) == (False, True)
