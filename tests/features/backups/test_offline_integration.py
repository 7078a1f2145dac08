"""Tests for backing up a stopped node to one file and restoring it."""

from __future__ import annotations

import shutil
import subprocess
import sys
import time
from datetime import datetime
from pathlib import Path

import pytest

from app.node.datadir import (
    KEYS,
    STAGING,
    DataDirBusy,
    DataDirTaken,
    back_up,
    check_restore_finished,
    lock_data_dir,
    restore,
)
from engine.core.errors import CorruptData
from tests.kit.cluster import HTTP, ROOT, Node, cluster, free_ports, job, target, wait_for

pytestmark = pytest.mark.slow


def chronos(*arguments: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "app.cli.serve", *arguments]
    return subprocess.run(
        command, cwd=ROOT, check=False, capture_output=True, text=True, timeout=60
    )


def test_a_node_restored_elsewhere_keeps_its_data_and_runs_jobs(tmp_path: Path) -> None:
    archive = tmp_path / "node.tar.gz"
    with target() as sink:
        with cluster(tmp_path / "old", 1) as nodes:
            node = nodes.leader()
            node.request("POST", "/api/v1/jobs", json=job("a", sink.url, enabled=False))
            done = node.request("POST", "/api/v1/jobs/default%2Fa/trigger?wait=10s")
            assert done["status"] == "success"
            busy = chronos("backup", str(archive), "--data-dir", str(node.data_dir))
            assert busy.returncode == 1
            assert "in use by another process" in busy.stderr
            node.stop()
            backup = chronos("backup", str(archive), "--data-dir", str(node.data_dir))
            assert backup.returncode == 0, backup.stderr
        restored = chronos("restore", str(archive), "--data-dir", str(tmp_path / "new"))
        assert restored.returncode == 0, restored.stderr
        again = chronos("restore", str(archive), "--data-dir", str(tmp_path / "new"))
        assert again.returncode == 1
        assert "--replace" in again.stderr
        ports = free_ports(2)
        moved = Node("n1", tmp_path / "new", f"127.0.0.1:{ports[0]}", node.raft)
        moved.start()
        try:
            wait_for(moved.healthy)
            runs = moved.request("GET", "/api/v1/jobs/default%2Fa/executions")["executions"]
            assert [run["id"] for run in runs] == [done["id"]]
            next_run = moved.request("POST", "/api/v1/jobs/default%2Fa/trigger?wait=10s")
            assert next_run["status"] == "success"
        finally:
            moved.stop()


def test_a_restored_standby_node_dispatches_nothing_until_released(tmp_path: Path) -> None:
    archive = tmp_path / "node.tar.gz"
    with target() as sink:
        with cluster(tmp_path / "old", 1) as nodes:
            node = nodes.leader()
            slow = f"{node.url}/echo?delay=30s"
            node.request("POST", "/api/v1/jobs", json=job("often", sink.url))
            node.request("POST", "/api/v1/jobs", json=job("slow", slow, schedule="@yearly"))
            node.request("POST", "/api/v1/jobs/default%2Fslow/trigger")
            wait_for(lambda: sink.arrivals)
            node.kill()
        back_up(node.data_dir, archive, "0")
        restore(archive, tmp_path / "new", replace=False)
        arrival_count = len(sink.arrivals)
        http, raft, peer = free_ports(3)
        standby = Node("n1", tmp_path / "new", f"127.0.0.1:{http}", f"127.0.0.1:{raft}")
        standby.peers = [f"127.0.0.1:{peer}"]  # as listed in the settings of the live cluster
        standby.flags = ("--standby",)
        standby.start()
        try:
            wait_for(standby.healthy)
            status = standby.status()
            assert status["held"]
            assert [member["node_id"] for member in status["nodes"]] == ["n1"]
            assert any("held" in alarm for alarm in status["alarms"])
            refused = HTTP.post(f"{standby.url}/api/v1/jobs/default%2Foften/trigger")
            assert refused.status_code == 409
            time.sleep(2.5)
            assert len(sink.arrivals) == arrival_count
            released_at = time.time()
            done = standby.request("POST", "/api/v1/cluster/release", json={"from_now": True})
            assert done["cancelled"] >= 1
            wait_for(lambda: len(sink.arrivals) > arrival_count)
            first = sink.arrivals[arrival_count]
            assert datetime.fromisoformat(first.scheduled).timestamp() > released_at - 2
            skipped = wait_for(
                lambda: [run for run in standby.executions() if run["status"] == "skipped"]
            )
            assert "held" in skipped[0]["reason"]
            assert not standby.status()["held"]
        finally:
            standby.stop()


def test_a_second_node_on_the_same_directory_is_rejected(tmp_path: Path) -> None:
    with cluster(tmp_path, 1) as nodes:
        node = nodes.leader()
        ports = free_ports(2)
        second = chronos(
            *("--data-dir", str(node.data_dir)),
            *("--http", f"127.0.0.1:{ports[0]}", "--raft", f"127.0.0.1:{ports[1]}"),
        )
        assert second.returncode == 1
        assert "in use by another process" in second.stderr
        assert "Traceback" not in second.stderr


@pytest.fixture
def data(tmp_path: Path) -> Path:
    folder = tmp_path / "data"
    (folder / "raft").mkdir(parents=True)
    (folder / "raft" / "raft.journal").write_bytes(b"entries" * 1000)
    (folder / "history.duckdb").write_bytes(b"rows" * 1000)
    return folder


def test_restoring_a_corrupt_backup_changes_nothing(data: Path, tmp_path: Path) -> None:
    archive = tmp_path / "b.tar.gz"
    assert back_up(data, archive, "0") == 2
    intact = archive.read_bytes()
    middle = len(intact) // 2
    flipped = intact[:middle] + bytes([intact[middle] ^ 1]) + intact[middle + 1 :]
    for bad in (intact[:middle], b"", b"not an archive", flipped):
        archive.write_bytes(bad)
        with pytest.raises(CorruptData):
            restore(archive, data, replace=True)
        assert (data / "history.duckdb").read_bytes() == b"rows" * 1000
        assert not (data / STAGING).exists()


def test_existing_data_is_overwritten_only_with_replace(data: Path, tmp_path: Path) -> None:
    archive = tmp_path / "b.tar.gz"
    back_up(data, archive, "0")
    (data / "history.duckdb").write_bytes(b"newer")
    (data / "export").mkdir()
    with pytest.raises(DataDirTaken):
        restore(archive, data, replace=False)
    restore(archive, data, replace=True)
    assert (data / "history.duckdb").read_bytes() == b"rows" * 1000
    assert not (data / "export").exists()


def test_a_directory_in_use_is_neither_read_nor_written(data: Path, tmp_path: Path) -> None:
    archive = tmp_path / "b.tar.gz"
    back_up(data, archive, "0")
    with lock_data_dir(data):
        with pytest.raises(DataDirBusy):
            back_up(data, tmp_path / "c.tar.gz", "0")
        with pytest.raises(DataDirBusy):
            restore(archive, data, replace=True)


def test_a_directory_without_node_data_is_not_backed_up(data: Path, tmp_path: Path) -> None:
    shutil.rmtree(data / "raft")
    with pytest.raises(DataDirTaken, match="not the data directory"):
        back_up(data, tmp_path / "b.tar.gz", "0")
    assert not list(tmp_path.glob("b.tar.gz*"))


def test_a_restore_works_inside_the_directory_which_may_be_a_mount_point(data, tmp_path):
    archive = tmp_path / "b.tar.gz"
    back_up(data, archive, "0")
    volume = tmp_path / "volume"
    (volume / "lost+found").mkdir(parents=True)
    (volume / KEYS).write_text("{}")
    inode = volume.stat().st_ino
    restore(archive, volume, replace=False)
    assert volume.stat().st_ino == inode
    names = {path.name for path in volume.iterdir()}
    assert names == {".gitignore", "lost+found", KEYS, "lock", "raft", "history.duckdb"}


def test_an_interrupted_restore_is_refused_until_it_is_repeated(data, tmp_path, monkeypatch):
    archive = tmp_path / "b.tar.gz"
    back_up(data, archive, "0")
    rename = Path.rename
    with monkeypatch.context() as crash:
        crash.setattr(Path, "rename", lambda old, new: rename(old, new) and 1 / 0)
        with pytest.raises(ZeroDivisionError):
            restore(archive, data, replace=True)
    with pytest.raises(CorruptData, match="interrupted"):
        check_restore_finished(data)
    restore(archive, data, replace=True)
    check_restore_finished(data)
    assert (data / "history.duckdb").read_bytes() == b"rows" * 1000


def test_a_backup_has_the_code_and_the_files_of_runs(tmp_path: Path) -> None:
    data_dir, archive = tmp_path / "data", tmp_path / "node.tar.gz"
    own_files = ("raft/journal", "code/stored/a", "run-files/stored/b", "run-work/environments/c")
    for name in (*own_files, "work/a-users-notes"):
        (data_dir / name).parent.mkdir(parents=True)
        (data_dir / name).write_text(name)
    (data_dir / "run-work/environments/python").symlink_to(sys.executable)
    (tmp_path / "elsewhere").write_text("linked")
    (data_dir / "retention.json").symlink_to(tmp_path / "elsewhere")

    assert back_up(data_dir, archive, "0") == 5
    restore(archive, data_dir, replace=True)
    assert (data_dir / "retention.json").read_text() == "linked"
    assert all((data_dir / name).exists() for name in ("code/stored/a", "run-files/stored/b"))
