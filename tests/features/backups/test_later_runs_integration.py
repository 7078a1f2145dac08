"""Tests what a point-in-time restore does with the runs that followed it."""

import csv

import pytest

from app.features.backups.messages import StorageLocation
from app.features.backups.restore import restore
from app.features.backups.storage import Storage
from engine.raft.pysync.snapshots import open_snapshot
from engine.raft.replica import Replica
from engine.state.messages.executions import Fire, Skip, StartExecutions, TriggerJob
from tests.features.backups.test_continuous_integration import node_with_backup
from tests.kit.cluster import job

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("source", ["log", "history", "next chain"])
async def test_only_work_that_never_ran_is_left(tmp_path, monkeypatch, source):
    monkeypatch.setattr("app.features.backups.writer.INCREMENT_INTERVAL_US", -(10**9))
    async with node_with_backup(tmp_path, place=str(tmp_path / "backup")) as node:
        store, view = node.door.store, node.door.store.view
        for name, fields in ("pay", {}), ("report", {"dependencies": {"depends_on": ["pay"]}}):
            document = job(
                name, "http://127.0.0.1:9/", schedule="@daily", concurrency="allow", **fields
            )
            (await node.client.post("/api/v1/jobs", json=document)).raise_for_status()
        pay = view.job("default/pay")
        for run in ("exe_ends", "exe_starts", "exe_waits"):
            store.apply(TriggerJob(job_id=pay.id, execution_id=run))
        node.door.begin("exe_ends")
        await node.look()
        at_us = view.now_us
        await node.add("mistake")
        node.door.finish("exe_ends")
        node.door.begin("exe_starts")
        days = [view.next_us(pay.id) + day * 86_400_000_000 for day in range(5)]
        for day in (0, 1, 3):
            skip = Skip(pay.id, pay.generation, days[2], days[2], 1, days[3], "paused")
            fire = Fire(pay.id, pay.generation, days[day], days[day + 1])
            store.apply(StartExecutions(epoch=view.epoch, skips=(skip,), fires=(fire,)))
            node.door.finish(view.open_executions(pay.id)[-1].id)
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
    assert [run["status"] for run in listed] == [*["success"] * 4, "running"]
    assert [run.id for run in view.open_executions()] == ["exe_waits"]
    assert (view.next_us(pay.id), view.fires(pay).next_after(days[2])) == (days[2], days[4])
    assert view.dependency_outcome(pay.id, days[1]).status == "success"

    view, output = restored("again", repeats_runs=True)
    assert (view.next_us(pay.id), len(view.open_executions())) == (days[0], 3)
    if source != "log":
        max(tmp_path.glob("backup/*/rows-*")).write_bytes(b"damaged")
        assert "warning" in restored("damaged")[1]
