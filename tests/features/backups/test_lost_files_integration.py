"""Tests that a backup is judged by the files at its location."""

import os
import shutil

import pytest

from app.features.backups.messages import StorageLocation
from app.features.backups.metrics import backup_alarms, lost_backup_alarms
from app.features.backups.restore import restore
from app.features.backups.storage import Storage
from engine.raft.membership import Membership
from tests.kit.features.backups import BackupHarness, jobs_of, node_with_backup

pytestmark = pytest.mark.slow


@pytest.fixture
def share(tmp_path):
    return tmp_path / "my mounts" / "share"


@pytest.fixture
def mounted(tmp_path, share, monkeypatch):
    """A list of mounts in which the share is a bind mount. Request it before the node."""
    mounts = tmp_path / "mounts"
    monkeypatch.setattr("app.features.backups.used_location.MOUNTS", mounts)
    escaped = str(share).replace(" ", r"\040")
    mounts.write_text(f"/dev/vda {escaped} ext4 rw 0 0\n")
    return mounts


@pytest.fixture
async def node(tmp_path, share, monkeypatch):
    for name in ("INCREMENT_INTERVAL_US", "RETRY_DELAY_US"):
        monkeypatch.setattr(f"app.features.backups.writer.{name}", -(10**9))
    async with node_with_backup(tmp_path, place=str(share)) as node:
        node.raft.membership = Membership(version=1, cluster_id="original", log_id="log")
        assert (await node.look())["state"] == "kept"
        await node.add("first")
        yield node


async def check_recovery(node, share):
    await node.add("second")
    status = await node.look()
    assert (status["state"], status["error"]) == ("kept", "")
    restore(Storage(StorageLocation(path=str(share)), share.parent), share.parent / "restored")
    assert jobs_of(share.parent / "restored") == {"first", "second"}
    return status


async def test_a_backup_fails_until_its_share_is_mounted_again(mounted, node, share, tmp_path):
    before = await node.look()
    share.rename(tmp_path / "away")
    mounted.unlink()
    assert (await node.look())["state"] == "failing"
    share.mkdir()
    edit = {"name": "night", "place": str(share), "keep": "7d"}
    assert (await node.client.put("/api/v1/backups/night", json=edit)).is_success
    restarted = BackupHarness(node.api_node, node.client, tmp_path / "restarted")
    status = await restarted.now()
    assert (status["state"], status["through"]) == ("failing", before["through"])
    assert "mount it again" in next(backup_alarms(node.api_node.store.view, 0, 0)).message
    share.rmdir()
    (tmp_path / "away").rename(share)
    assert (await check_recovery(restarted, share))["checked_at"] > before["checked_at"]


async def test_a_directory_whose_files_were_moved_away_is_filled_again(node, share, tmp_path):
    (tmp_path / "tape").mkdir()
    for path in share.iterdir():
        shutil.move(path, tmp_path / "tape")
    await check_recovery(node, share)


@pytest.mark.parametrize("with_parent", [False, True])
async def test_a_local_directory_that_was_deleted_is_created_again(node, share, with_parent):
    view = node.api_node.store.view
    assert not [*lost_backup_alarms(view)]
    shutil.rmtree(share.parent if with_parent else share)
    await check_recovery(node, share)
    await node.look()
    assert "earlier files of backup night are gone" in next(lost_backup_alarms(view)).message
    await node.now()
    assert not [*lost_backup_alarms(view)]


async def test_an_older_empty_directory_can_take_the_place_of_the_backup(node, share, tmp_path):
    (tmp_path / "next").mkdir()
    os.utime(tmp_path / "next", (0, 0))
    share.rename(tmp_path / "tape")
    (tmp_path / "next").rename(share)
    await check_recovery(node, share)


async def test_a_share_that_is_gone_is_replaced_after_a_take_over(mounted, node, share, tmp_path):
    share.rename(tmp_path / "away")
    mounted.unlink()
    assert (await node.look())["error"].endswith("take-over night")
    assert (await node.client.post("/api/v1/backups/night/-/take-over", json={})).is_success
    await check_recovery(node, share)


async def test_a_backup_can_move_to_a_new_directory(node, tmp_path):
    edit = {"name": "night", "place": str(tmp_path / "new")}
    assert (await node.client.put("/api/v1/backups/night", json=edit)).is_success
    await check_recovery(node, tmp_path / "new")
    assert not [*lost_backup_alarms(node.api_node.store.view)]


@pytest.mark.parametrize("pattern", ["*/log-*", "*/rows-*", "*/state-*", "owner.json"])
async def test_a_deleted_file_is_made_up_for(node, share, pattern):
    await node.look()
    await node.look()
    min(share.glob(pattern)).unlink()
    await check_recovery(node, share)


async def test_the_daily_test_restore_finds_damage_in_old_files(node, share, monkeypatch):
    before = await node.now()
    monkeypatch.setattr("app.features.backups.writer.DAY_US", 0)
    min(share.glob("*/rows-*")).write_bytes(b"damaged")
    status = await node.look()
    assert status["error"].startswith("the test restore failed")
    assert status["checked_at"] == before["checked_at"]
    await check_recovery(node, share)
    assert (
        'verified_timestamp_seconds{backup="night"} 1.' in (await node.client.get("/metrics")).text
    )
