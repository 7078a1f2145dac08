"""Sharing never replaces a region's job with a different one that has the same name."""

import random
from asyncio import sleep

import pytest

from app.features.regions.health import region_alarms
from engine.model.jobs.job_document import job_document
from tests.simulation.federation import Federation

pytestmark = pytest.mark.slow


async def create_namesakes(federation, names):
    for name in names:
        await federation.regions[name].create_job("cleanup", webhook={"url": f"http://{name}/"})


async def give_up_name(region, how):
    job = region.view.job("default/cleanup")
    context = {"actor": "test", "request_id": region.federation.request_id()}
    if how == "delete":
        await region.gate.jobs.delete(job.id, **context)
    else:
        await region.gate.jobs.update(job.id, job_document(job) | {"name": region.name}, **context)


@pytest.mark.parametrize("how", ["rename", "delete"])
@pytest.mark.parametrize("yielding", [("eu",), ("ap", "eu")])
def test_namesakes_keep_running_until_a_user_chooses(how, yielding):
    async def scenario(federation):
        regions, owners = federation.regions, ["us", *yielding]
        await create_namesakes(federation, owners)
        await regions["eu"].apply("placement", "all", mode="failover", regions=["eu", "us", "ap"])
        await sleep(12)
        assert sorted(federation.runs["cleanup", federation.second - 2]) == sorted(owners)
        for name in owners:
            view = regions[name].view
            assert view.job("default/cleanup").spec.webhook.url == f"http://{name}/"
            assert "differs in webhook" in view.replicated.errors()["job/default/cleanup"]
            assert "the same name" in next(region_alarms(view, None)).message

        for name in yielding:
            await give_up_name(regions[name], how)
            await sleep(15)
        expected = {name: f"http://{name}/" for name in yielding if how == "rename"}
        expected["cleanup"] = "http://us/"
        for region in regions.values():
            assert {job.name: job.spec.webhook.url for job in region.view.jobs()} == expected
            assert not [*region_alarms(region.view, None)]
        for name in expected:
            assert federation.runs[name, federation.second - 2] == ["eu"]

    Federation(random.Random(0), ("ap", "eu", "us")).run(scenario)


def test_resources_with_one_name_are_not_merged_either():
    async def scenario(federation):
        regions, permits = federation.regions, {"eu": 20, "us": 1}
        for name, count in permits.items():
            await regions[name].apply("semaphore", "db", permits=count)
        await regions["eu"].apply("placement", "all", mode="failover", regions=["eu", "us"])
        await sleep(12)
        for name, count in permits.items():
            view = regions[name].view
            assert view.resource("semaphore/default/db").body.get("permits", 1) == count
            assert "the same name" in next(region_alarms(view, None)).message
        await regions["us"].delete("semaphore/default/db")
        await sleep(15)
        for region in regions.values():
            assert region.view.resource("semaphore/default/db").body["permits"] == 20
            assert not [*region_alarms(region.view, None)]

    Federation(random.Random(0), ("eu", "us")).run(scenario)
