"""Tests of a node's file permissions, backup safety and log rotation."""

from __future__ import annotations

import os
import signal
import stat
import tarfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from app.node import logs
from app.node.datadir import GROUP_AND_OTHER_BITS, back_up, lock_data_dir, restore
from engine.core.errors import CorruptData
from tests.kit.cluster import Node, free_ports, wait_for


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    """A node that logs to a file, in a directory that an earlier release left readable."""
    folder = tmp_path_factory.mktemp("operated")
    http, raft = free_ports(2)
    node = Node("n1", folder / "data", f"127.0.0.1:{http}", f"127.0.0.1:{raft}")
    (node.data_dir / "export" / "executions").mkdir(parents=True)
    leftover = node.data_dir / "export" / "executions" / "left.parquet.txt"
    leftover.write_text("of an earlier release")
    leftover.chmod(0o644)
    os.environ["CHRONOS_LOGGING__OUTPUT"] = str(folder / "logs" / "chronos.log")
    try:
        node.start()
    finally:
        del os.environ["CHRONOS_LOGGING__OUTPUT"]
    try:
        wait_for(node.healthy)
        yield node
    finally:
        node.stop()


def open_to_others(folder: Path) -> list[str]:
    paths = (folder, *folder.rglob("*"))
    return [
        str(path) for path in paths if path.exists() and path.stat().st_mode & GROUP_AND_OTHER_BITS
    ]


@pytest.mark.slow
def test_node_files_are_private_to_their_owner(node: Node) -> None:
    wait_for((node.data_dir / "history.duckdb").exists)
    assert open_to_others(node.data_dir) == []
    assert stat.S_IMODE(node.data_dir.stat().st_mode) == 0o700
    assert stat.S_IMODE((node.data_dir / "raft" / "raft.journal").stat().st_mode) == 0o600


def test_backups_and_restored_files_are_private(tmp_path: Path) -> None:
    old = tmp_path / "old"
    (old / "raft").mkdir(parents=True)
    (old / "raft" / "raft.journal").write_bytes(b"entries")
    archive = tmp_path / "b.tar.gz"
    back_up(old, archive, "0")
    assert stat.S_IMODE(archive.stat().st_mode) == 0o600
    restore(archive, tmp_path / "new", replace=False)
    assert open_to_others(tmp_path / "new") == []


@pytest.mark.parametrize("name", ["../outside", "{folder}/outside", "link"])
def test_a_backup_cannot_write_outside_the_data_directory(tmp_path: Path, name: str) -> None:
    member = tarfile.TarInfo(name.format(folder=tmp_path))
    if name == "link":
        member.type, member.linkname = tarfile.SYMTYPE, str(tmp_path)
    with tarfile.open(tmp_path / "b.tar.gz", "w:gz") as archive:
        archive.addfile(member)
        archive.addfile(tarfile.TarInfo("link/outside"))
    with pytest.raises(CorruptData):
        restore(tmp_path / "b.tar.gz", tmp_path / "new", replace=False)
    assert not list(tmp_path.rglob("outside"))


def test_unrelated_files_in_the_data_directory_keep_their_mode(tmp_path: Path) -> None:
    (tmp_path / "raft").mkdir(mode=0o755)
    (tmp_path / "letters").mkdir(mode=0o755)
    tmp_path.chmod(0o755)
    with lock_data_dir(tmp_path):
        modes = {path.name: stat.S_IMODE(path.stat().st_mode) for path in tmp_path.iterdir()}
    assert modes["raft"] == 0o700
    assert modes["letters"] == 0o755
    assert stat.S_IMODE(tmp_path.stat().st_mode) == 0o755


@pytest.mark.parametrize(("folder", "mode"), [("data", 0o600), ("logs", 0o640)])
def test_a_log_file_is_created_with_its_final_mode(tmp_path: Path, folder: str, mode: int) -> None:
    log = tmp_path / folder / "chronos.log"
    logs._handler(str(log), tmp_path / "data").close()
    assert stat.S_IMODE(log.stat().st_mode) == mode
    with lock_data_dir(tmp_path / "data"):
        assert stat.S_IMODE(log.stat().st_mode) == mode


def test_sighup_reopens_a_rotated_log(node: Node) -> None:
    log = node.data_dir.parent / "logs" / "chronos.log"
    moved = log.rename(log.with_suffix(".log.1"))
    assert node.process is not None
    node.process.send_signal(signal.SIGHUP)
    wait_for(log.exists)
    size = moved.stat().st_size
    wait_for(lambda: "log file reopened" in log.read_text())
    assert moved.stat().st_size == size
    assert stat.S_IMODE(log.stat().st_mode) == 0o640
    assert node.healthy()
