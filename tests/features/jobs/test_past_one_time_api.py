"""Tests for one-time jobs whose time has passed when they are saved."""

from __future__ import annotations

from contextlib import closing

import pytest

from engine.core.clock import SECOND_US, SystemClock, to_datetime
from tests.kit.api_node import scratch_api_node
from tests.kit.cluster import Target, cluster, wait_for


def one_time(at_us, url="http://127.0.0.1:9/"):
    schedule = f"@at {to_datetime(at_us).isoformat()}"
    return {"name": "once", "schedule": schedule, "enabled": True, "webhook": {"url": url}}


@pytest.mark.parametrize(
    ("age_s", "fields", "is_due"),
    [
        (1, {}, True),
        (600, {}, False),
        (600, {"catch_up_window": "1h"}, True),
        (7200, {"catch_up_window": "1h"}, False),
        (1, {"after_last_run": "delete"}, False),
    ],
)
async def test_a_new_job_is_either_due_or_gets_a_warning(tmp_path, age_s, fields, is_due):
    async with scratch_api_node(tmp_path) as (api_node, client):
        at_us = api_node.store.now_us() - age_s * SECOND_US
        response = await client.post("/api/v1/jobs", json=one_time(at_us) | fields)
        assert api_node.store.view.next_us(response.json()["data"]["id"]) == (
            at_us if is_due else None
        )
        assert ("has passed" in str(response.headers)) is not is_due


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
