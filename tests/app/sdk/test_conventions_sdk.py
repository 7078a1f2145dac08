"""Tests of how the SDK lists, waits and names jobs."""

import json
from datetime import timedelta

import pytest
import yaml

from chronos_client import AsyncClient, Client, NotFound, WaitTimeout

JOB = {"name": "nightly", "schedule": "@daily", "webhook": {"url": "http://127.0.0.1:9/"}}


@pytest.fixture
def chronos(served):
    with Client(served.url) as client:
        yield client


def test_lists_iterate_and_test_as_lists_and_keep_their_keys(chronos):
    assert not any((chronos.jobs.list(), chronos.workflows.list(), chronos.calendars.list()))
    for name in ("a", "b"):
        chronos.workflows.create({"name": name, "nodes": {"sign": {"type": "approval"}}})
    listed = chronos.workflows.list()
    assert chronos.jobs.list()
    assert [workflow["name"] for workflow in listed] == ["a", "b"]
    assert (len(listed), listed["total"], "workflows" in listed) == (2, 2, True)
    plain = {"workflows": listed["workflows"], "total": 2}
    assert listed == dict(listed) == {**listed} == plain
    assert (
        json.loads(json.dumps(listed, indent=2)) == yaml.safe_load(yaml.safe_dump(listed)) == plain
    )
    with pytest.warns(UserWarning, match="1 of 2 workflows"):
        iter(chronos.workflows.list(limit=1))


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
