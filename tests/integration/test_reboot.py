"""Tests that a real node runs its `@reboot` jobs when it starts."""

import pytest

from tests.kit.cluster import free_ports, job, target
from tests.kit.running_node import create, get, running_node, until

pytestmark = pytest.mark.slow


async def test_a_reboot_job_runs_at_the_next_start_and_not_when_it_is_created(tmp_path):
    (port,) = free_ports(1)
    with target() as sink:
        async with running_node(tmp_path, "n1", port) as (_, client):
            await create(client, "jobs", **job("boot", sink.url, schedule="@reboot"))
            assert (await get(client, "/api/v1/jobs/default/boot"))["next_run"] is None
        assert not sink.arrivals
        async with running_node(tmp_path, "n1", port):
            await until(lambda: sink.arrivals, "the job runs")
        assert len({arrival.key for arrival in sink.arrivals}) == 1
