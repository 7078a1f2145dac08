"""Tests that worker counts are sent when they change, and again after a failure."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path

from app.features.autoscaling import demand
from app.features.autoscaling.wiring import decider
from engine.state.messages.executions import LoseAttempts, LostAttempt
from tests.kit.api_node import open_api_node, scratch_api_node
from tests.kit.event_receiver import EventReceiver
from tests.kit.features.autoscaling import make_applier, wait_for_status

SCALER = {"name": "workers", "namespace": "etl", "min_workers": 2}


async def test_worker_count_is_sent_until_accepted_and_then_on_change(tmp_path: Path) -> None:
    with closing(EventReceiver()) as program:
        async with open_api_node(tmp_path) as (api_node, client):
            document = SCALER | {"url": f"{program.url}/scale"}
            assert (await client.post("/api/v1/scalers", json=document)).is_success
            leader, key = make_applier(api_node), "scaler/etl/workers"
            program.answer = lambda *_: 403
            await leader.apply_counts()
            await wait_for_status(leader, key, workers=None, fault="HTTP 403")
            program.answer = lambda *_: 200
            await leader.apply_counts()
            await wait_for_status(leader, key, workers=2, fault="")
            await leader.apply_counts()
            await client.patch("/api/v1/scalers/etl%2Fworkers", json={"min_workers": 3})
            await leader.apply_counts()
            await wait_for_status(leader, key, workers=3)
            received = program.came["/scale"]
            assert [body["workers"] for body in received] == [2, 3]
            assert received[0]["scaler"] == "etl/workers"
            await client.delete("/api/v1/scalers/etl%2Fworkers")
            await leader.apply_counts()
            assert leader.applied == {}


async def test_a_run_that_is_recovered_during_a_decision_still_needs_a_worker(
    tmp_path, monkeypatch
):
    async with scratch_api_node(tmp_path) as (api_node, client):
        await client.post("/api/v1/scalers", json={"name": "workers", "namespace": "etl"})
        job = {"name": "load", "namespace": "etl", "schedule": "@manually"}
        await client.post("/api/v1/jobs", json=job | {"webhook": {"url": "http://127.0.0.1:9/"}})
        run = (await client.post("/api/v1/jobs/etl/load/trigger")).json()["data"]["id"]
        api_node.begin(run)
        view, read_history = api_node.store.view, demand.finished_attempts

        def lose_the_attempt(*arguments):
            api_node.store.apply(LoseAttempts(epoch=view.epoch, attempts=(LostAttempt(run, 1),)))
            return read_history(*arguments)

        monkeypatch.setattr(demand, "finished_attempts", lose_the_attempt)
        scaler = view.resource("scaler/etl/workers")
        assert api_node.context.get(decider).decide(scaler, api_node.clock.now_us()).workers == 1
