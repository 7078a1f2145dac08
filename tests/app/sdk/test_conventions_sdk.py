"""Tests of how the SDK lists, waits and names jobs."""

from datetime import timedelta

import pytest

from chronos_client import AsyncClient, Client, NotFound, WaitTimeout

JOB = {"name": "nightly", "schedule": "@daily", "webhook": {"url": "http://127.0.0.1:9/"}}


@pytest.fixture
def chronos(served):
    with Client(served.url) as client:
        yield client


def test_an_empty_list_is_false(chronos):
    assert not chronos.jobs.list()
    chronos.jobs.create(JOB)
    assert chronos.jobs.list()


async def test_a_wait_returns_the_finished_run_or_times_out(chronos, served):
    chronos.jobs.create(JOB)
    run = chronos.jobs.trigger("nightly", wait=timedelta(milliseconds=1))
    with pytest.raises(WaitTimeout) as timeout:
        chronos.wait_for_run(run["id"], timedelta(milliseconds=1))
    assert timeout.value.last["status"] == "pending"
    with pytest.raises(NotFound):
        chronos.wait_for_run("exe_absent")
    with pytest.raises(ValueError, match="not a duration"):
        chronos.wait_for_run(run["id"], "2 hours")
    chronos.executions.cancel(run["id"])
    async with AsyncClient(served.url) as client:
        assert (await client.wait_for_run(run["id"], "2h"))["status"] == "cancelled"
