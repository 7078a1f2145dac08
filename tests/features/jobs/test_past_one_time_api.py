"""Tests for one-time jobs whose time has passed when they are saved."""

from __future__ import annotations

import json
from contextlib import closing

import pytest

from engine.core.clock import SECOND_US, SystemClock, to_datetime
from tests.kit.api_node import scratch_api_node
from tests.kit.cluster import Target, cluster, wait_for


def one_time(at_us, url="http://127.0.0.1:9/"):
    schedule = f"@at {to_datetime(at_us).isoformat()}"
    return {"name": "once", "schedule": schedule, "enabled": True, "webhook": {"url": url}}


@pytest.mark.parametrize(
    ("age_s", "fields", "outcome"),
    [
        (1, {}, "due"),
        (600, {}, "refused"),
        (600, {"catch_up_window": "1h"}, "due"),
        (7200, {"catch_up_window": "1h"}, "refused"),
        (1, {"after_last_run": "delete"}, "stored"),
        (600, {"enabled": False}, "stored"),
    ],
)
async def test_a_new_job_is_due_or_refused_unless_it_may_have_run(tmp_path, age_s, fields, outcome):
    async with scratch_api_node(tmp_path) as (api_node, client):
        view, at_us = api_node.store.view, api_node.store.now_us() - age_s * SECOND_US
        response = await client.post("/api/v1/jobs", json=one_time(at_us) | fields)
        expected = {"due": [at_us], "stored": [None], "refused": []}[outcome]
        assert [view.next_us(job.id) for job in view.jobs()] == expected
        assert ("would never run" in response.text) == (outcome == "refused")


def test_a_job_whose_time_has_passed_can_be_edited_and_exported_but_not_moved_back(run):
    job = one_time(SystemClock().now_us() - 86_400 * SECOND_US) | {"enabled": False}
    assert run("apply", "-f", "-", stdin=json.dumps(job)).exit_code == 0
    assert run("job", "enable", "once").exit_code == 0
    assert run("job", "set", "once", "description=done").exit_code == 0
    assert (
        "would never run" in run("job", "set", "once", "schedule=@at 2020-01-01T00:00:00Z").output
    )
    exported = run("config", "export").stdout
    assert "unchanged" in run("apply", "-f", "-", stdin=exported).stdout
    assert run("delete", "job", "once").exit_code == 0
    assert "created" in run("apply", "-f", "-", stdin=exported).stdout


@pytest.mark.slow
def test_a_delayed_job_runs_only_once(tmp_path):
    with closing(Target()) as target, cluster(tmp_path, 1) as nodes:
        request, path = nodes.leader().request, "/api/v1/jobs/default/once"
        job = one_time(SystemClock().now_us() - SECOND_US, target.url)
        request("POST", "/api/v1/jobs", json=job)
        wait_for(lambda: target.arrivals, what="the job has run")
        assert not request("PUT", path, json=job | {"catch_up_window": "1h"})["next_run"]
        request("POST", f"{path}/disable")
        request("POST", f"{path}/enable")
        assert not request("GET", path)["next_run"]
        assert len(target.arrivals) == 1
