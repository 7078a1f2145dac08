"""Tests for continuous backups and point-in-time restore."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest

from app.features.backups.messages import StorageLocation
from app.features.backups.metrics import STALLED_US, backup_alarms
from app.features.backups.pieces import NotInBackup
from app.features.backups.restore import RestoredPosition, restore
from app.features.backups.storage import Storage
from app.features.plugins.files import ModuleFiles
from engine.core.clock import SystemClock
from engine.core.errors import CorruptData
from engine.history.store import History
from engine.raft.membership import Membership, read_membership
from engine.raft.pysync import snapshots
from engine.state.messages.backups import NoteBackup
from tests.kit.api_node import open_api_node
from tests.kit.features.backups import BackupHarness, jobs_of, node_with_backup
from tests.kit.history_hash import content_hash
from tests.kit.modules import plugin

pytestmark = pytest.mark.slow


def hash_of(data_dir: Path, upto: int) -> str:
    history = History(data_dir, node="x", clock=SystemClock(), export_every_s=0)
    history.start()
    try:
        return content_hash(history, upto)
    finally:
        history.stop()


@pytest.mark.main_path
async def test_a_point_in_time_restore_matches_the_original_state(tmp_path: Path) -> None:
    location = tmp_path / "backups"
    async with node_with_backup(tmp_path, place=str(location)) as node:
        await node.add("first")
        await node.run("first")
        status = await node.look()
        assert (status["state"], status["error"]) == ("kept", "")
        await node.add("second")
        between_us = node.api_node.store.view.now_us
        digest = node.api_node.plugins.files.store(plugin())
        document = {"name": "own", "module": digest, "on_error": "ignore"}  # it is never compiled
        assert (await node.client.post("/api/v1/plugins", json=document)).is_success
        await node.run("second")
        await node.now()
        await node.add("third")
        status = await node.now()
        metrics = (await node.client.get("/metrics")).text
        assert 'chronos_backup_through_timestamp_seconds{backup="night"} 1.' in metrics
        upto = node.api_node.store.view.backup_progress("night").point
        assert node.api_node.history.wait_for(upto, 60)
        expected_hash = content_hash(node.api_node.history, upto)

    storage = Storage(StorageLocation(path=str(location)), tmp_path)

    def put_back(name: str, until_us: int | None = None) -> RestoredPosition:
        return restore(storage, tmp_path / name, until_us)

    latest = await asyncio.to_thread(put_back, "latest")
    assert latest.entry == upto
    assert jobs_of(tmp_path / "latest") == {"first", "second", "third"}
    assert hash_of(tmp_path / "latest", upto) == expected_hash
    await asyncio.to_thread(put_back, "between", between_us)
    assert jobs_of(tmp_path / "between") == {"first", "second"}
    assert ModuleFiles(tmp_path / "latest" / "plugins").read(digest) == plugin()
    assert not (tmp_path / "between" / "plugins").exists()
    with pytest.raises(NotInBackup, match="does not cover 1970"):
        put_back("never", 1)
    rows = min(location.glob("*/rows-*"))
    rows.write_bytes(rows.read_bytes()[:-1])
    with pytest.raises(CorruptData, match=rows.name):
        await asyncio.to_thread(put_back, "truncated")


def chains(location: Path) -> list[Path]:
    return sorted(location.glob("*Z"))


async def test_a_restored_cluster_starts_a_new_backup_chain(tmp_path: Path) -> None:
    location = tmp_path / "backups"
    async with node_with_backup(tmp_path, place=str(location)) as node:
        await node.add("first")
        await node.look()
        await node.now()
        assert len(chains(location)) == 1
    storage = Storage(StorageLocation(path=str(location)), tmp_path)
    restored = await asyncio.to_thread(restore, storage, tmp_path / "again")
    async with open_api_node(tmp_path / "again") as (api_node, client):
        with snapshots.open_snapshot(tmp_path / "again" / "raft" / "raft.snapshot") as (
            _,
            _,
            state,
        ):
            api_node.replica.restore(state, restored.entry)
        api_node.store.index = restored.entry
        node = BackupHarness(api_node, client, tmp_path / "under-way")
        await node.add("second")
        status = await node.look()
        assert (status["state"], len(chains(location))) == ("kept", 2)
        for file in chains(location)[-1].iterdir():
            file.write_bytes(b"x")
        await node.add("third")
        status = await node.now()
        assert status["state"] == "failing"
        assert "damaged" in status["error"]


async def test_a_directory_outside_backup_folders_is_rejected(tmp_path: Path) -> None:
    async with node_with_backup(tmp_path, place="/srv/elsewhere") as node:
        status = await node.look()
        assert "cluster.backup_folders" in status["error"]
        (alarm,) = backup_alarms(node.api_node.store.view, node.api_node.clock.now_us(), uptime_s=0)
        assert alarm.message.startswith("backup night is failing")


async def test_a_backup_that_hangs_without_an_error_raises_an_alarm(tmp_path, monkeypatch):
    async with node_with_backup(tmp_path, place=str(tmp_path / "backup")) as node:
        await node.look()
        view, now_us = node.api_node.store.view, node.api_node.clock.now_us()
        later_us = now_us + 2 * STALLED_US
        assert not list(backup_alarms(view, now_us, uptime_s=86_400))
        assert not list(backup_alarms(view, later_us, uptime_s=60))
        assert len(list(backup_alarms(view, later_us, uptime_s=86_400))) == 1
        monkeypatch.setattr("app.features.backups.metrics.STALLED_US", -1)
        status = (await node.client.get("/api/v1/backups/night/-/status")).json()["data"]
        assert (status["state"], status["error"][:8]) == ("failing", "delayed:")


async def test_a_symlink_loop_shows_in_the_status(tmp_path):
    (tmp_path / "loop").symlink_to("loop")
    async with node_with_backup(tmp_path, place=str(tmp_path / "loop")) as node:
        status = await node.look()
    assert status["state"] == "failing"
    assert "loop" in status["error"]


async def test_an_unexpected_error_shows_in_the_status(tmp_path, monkeypatch):
    monkeypatch.setattr("app.features.backups.writer._recreate_directory", lambda _: 1 / 0)
    async with node_with_backup(tmp_path, place=str(tmp_path / "backup")) as node:
        status = await node.look()
    assert (status["state"], status["error"]) == ("failing", "ZeroDivisionError: division by zero")


async def test_leaders_that_never_finish_a_snapshot_keep_the_backup_current(tmp_path):
    class ShortLeadership(BackupHarness):
        async def copy_state(self, path):
            raise asyncio.CancelledError

    location = tmp_path / "backups"
    async with node_with_backup(tmp_path, place=str(location)) as node:
        await node.look()
        store = node.api_node.store
        recorded = store.view.backup_progress("night")
        for name in ("first", "second"):
            await node.add(name)
            index = store.index
            with pytest.raises(asyncio.CancelledError):
                await ShortLeadership(node.api_node, node.client, tmp_path / name).look()
            assert store.view.backup_progress("night").through >= index
            # As if that leader had not lived to record its upload.
            store.apply(NoteBackup(epoch=store.view.epoch, backup="night", archived=recorded))
    restore(Storage(StorageLocation(path=str(location)), tmp_path), tmp_path / "restored")
    assert jobs_of(tmp_path / "restored") == {"first", "second"}
    assert len(chains(location)) == 1


async def test_a_successor_backs_up_only_after_a_take_over(tmp_path):
    location, take_over = tmp_path / "backups", "/api/v1/backups/night/-/take-over"
    original = Membership(version=1, cluster_id="original", log_id="log")
    async with node_with_backup(tmp_path, place=str(location)) as node:
        view = node.api_node.store.view
        node.raft.membership = Membership()  # some nodes run an older release
        assert (await node.look())["state"] == "kept"
        await node.add("first")
        before_us = view.now_us
        node.raft.membership = original
        assert ((await node.look())["state"], len(chains(location))) == ("kept", 1)

        node.raft.membership = successor = original.successor()
        files = {*location.rglob("*")}
        await node.add("second")
        node.api_node.is_held = True
        assert (await node.client.post(take_over, json={})).status_code == 409
        node.api_node.is_held = False
        assert (await node.look())["state"] == "failing"
        assert next(backup_alarms(view, 0, 0)).message.endswith("cluster backup take-over night")
        assert {*location.rglob("*")} == files

        assert (await node.client.post(take_over, json={})).is_success
        assert (await node.now())["state"] == "kept"
        node.raft.membership = original
        assert successor.cluster_id in (await node.now())["error"]
    storage = Storage(StorageLocation(path=str(location)), tmp_path)
    restore(storage, tmp_path / "before", before_us)
    restore(storage, tmp_path / "latest")
    assert jobs_of(tmp_path / "before") == {"first"}
    assert jobs_of(tmp_path / "latest") == {"first", "second"}
    restored = read_membership(tmp_path / "latest/raft").membership
    assert [*restored.predecessors] == [successor.cluster_id, "original"]
