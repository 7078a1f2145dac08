"""Tests what a point-in-time restore does with the runs that followed it."""

import asyncio
import csv

import pytest

from app.features.backups.messages import StorageLocation
from app.features.backups.restore import restore
from app.features.backups.storage import Storage
from engine.core.clock import SystemClock
from engine.history.queries.journal import LogPosition, events_after
from engine.history.queries.work import read_work
from engine.history.store import History
from engine.model.runs.execution import AttemptOutcome
from engine.raft.pysync.snapshots import open_snapshot
from engine.raft.replica import Replica
from engine.state.messages.executions import Fire, Skip, StartExecutions, TriggerJob
from tests.kit.cluster import job
from tests.kit.features.backups import node_with_backup

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("source", "policy"),
    [("log", "execute_all"), ("history", "ignore"), ("next chain", "execute_one")],
)
async def test_only_work_that_never_ran_is_left(tmp_path, monkeypatch, source, policy):
    monkeypatch.setattr("app.features.backups.writer.INCREMENT_INTERVAL_US", -(10**9))
    async with node_with_backup(tmp_path, place=str(tmp_path / "backup")) as node:
        store, view = node.api_node.store, node.api_node.store.view
        for name, fields in (
            ("pay", {"missed_run_policy": policy}),
            ("report", {"dependencies": {"depends_on": ["pay"]}}),
        ):
            document = job(
                name, "http://127.0.0.1:9/", schedule="@daily", concurrency="allow", **fields
            )
            (await node.client.post("/api/v1/jobs", json=document)).raise_for_status()
        pay = view.job("default/pay")
        for run in ("exe_ends", "exe_starts", "exe_waits"):
            store.apply(TriggerJob(job_id=pay.id, execution_id=run))
        node.api_node.begin("exe_ends")
        await node.look()
        at_us = view.now_us
        await node.add("mistake")
        node.api_node.finish("exe_ends")
        node.api_node.begin("exe_starts")
        days = [view.next_us(pay.id) + day * 86_400_000_000 for day in range(5)]
        for day in (0, 1, 3):
            skip = Skip(pay.id, pay.generation, days[2], days[2], 1, days[3], "paused")
            fire = Fire(pay.id, pay.generation, days[day], days[day + 1])
            store.apply(StartExecutions(epoch=view.epoch, skips=(skip,), fires=(fire,)))
            if day:  # the first day's run never ends
                node.api_node.finish(view.open_executions(pay.id)[-1].id)
        if source == "next chain":
            monkeypatch.setattr("app.features.backups.writer.CHAIN_AGE_MAX_US", 0)
        await (node.look() if source == "log" else node.now())

    def restored(name, **options):
        storage, lines = Storage(StorageLocation(path=str(tmp_path / "backup")), tmp_path), []
        restore(storage, tmp_path / name, at_us, report=lines.append, **options)
        replica = Replica(watermark=lambda: 1 << 60, on_gap=lambda *_: None)
        with open_snapshot(tmp_path / name / "raft/raft.snapshot") as (_, last, state):
            replica.restore(state, last[1])
        return replica.view, "\n".join(lines)

    view, output = restored("once")
    assert " 5  default/pay" in output
    listed = csv.DictReader((tmp_path / "once/later-runs.csv").read_text().splitlines())
    assert [run["status"] for run in listed] == ["success"] * 3 + ["running"] * 2
    assert [run.id for run in view.open_executions()] == ["exe_waits"]
    if policy == "execute_all":
        assert (view.next_us(pay.id), view.fires(pay).next_after(days[2])) == (days[2], days[4])
    else:
        outcomes = [view.dependency_outcome(pay.id, day).outcome for day in days[:4]]
        assert (outcomes, view.next_us(pay.id)) == (["missed", "succeeded"] * 2, days[4])

    view, output = restored("again", repeats_runs=True)
    assert (view.next_us(pay.id), len(view.open_executions())) == (days[0], 3)
    if source != "log":
        max(tmp_path.glob("backup/*/rows-*")).write_bytes(b"damaged")
        assert "warning" in restored("damaged")[1]


@pytest.mark.parametrize("source", ["log", "history"])
async def test_earlier_work_that_was_repaired_later_is_done(tmp_path, monkeypatch, source):
    monkeypatch.setattr("app.features.backups.writer.INCREMENT_INTERVAL_US", -(10**9))
    async with node_with_backup(tmp_path, place=str(tmp_path / "backup")) as node:
        store, view = node.api_node.store, node.api_node.store.view
        fields = {"schedule": "@every 1s", "retry_policy": {"max_attempts": 1}}
        await node.client.post("/api/v1/jobs", json=job("pay", "http://127.0.0.1:9/", **fields))
        pay = view.job("default/pay")
        due_us = view.next_us(pay.id)
        await asyncio.sleep(1.1)
        fire = Fire(pay.id, pay.generation, due_us, due_us + 10**6)
        store.apply(StartExecutions(epoch=view.epoch, fires=(fire,)))
        (scheduled,) = view.open_executions()
        node.api_node.finish(scheduled.id, AttemptOutcome.FAILED)
        for run in ("exe_repaired", "exe_left"):
            store.apply(TriggerJob(job_id=pay.id, execution_id=run))
            node.api_node.begin(run)
            node.api_node.finish(run, AttemptOutcome.FAILED)
        await node.look()
        at_us, index = view.now_us, view.applied_index
        for run in (scheduled.id, "exe_repaired"):
            (await node.client.post(f"/api/v1/executions/{run}/replay")).raise_for_status()
            (repeat,) = view.open_executions()
            node.api_node.begin(repeat.id)
            node.api_node.finish(repeat.id)
        await (node.look() if source == "log" else node.now())

    storage = Storage(StorageLocation(path=str(tmp_path / "backup")), tmp_path)
    restore(storage, tmp_path / "restored", at_us, report=print)
    history = History(tmp_path / "restored", node="restored", clock=SystemClock())
    history.start()
    try:
        left = read_work(history, {pay.id: (0, 2 * at_us)}, outstanding=True)
        assert [work.key for work in left] == ["exe_left"]
        assert events_after(history, LogPosition(index + 1, -1))[0] == [], "no trigger fires again"
    finally:
        history.stop()
