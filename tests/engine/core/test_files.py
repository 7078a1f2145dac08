"""Atomic file writes."""

from __future__ import annotations

import os
import stat
from pathlib import Path

import pytest

from engine.core.files import atomic_path, open_atomically, write_atomically


@pytest.fixture
def target(tmp_path: Path) -> Path:
    path = tmp_path / "state.json"
    path.write_bytes(b"old")
    return path


def contents(folder: Path) -> dict[str, bytes]:
    return {path.name: path.read_bytes() for path in folder.iterdir()}


def test_target_is_replaced_only_when_the_block_ends(target: Path) -> None:
    with atomic_path(target) as temporary:
        temporary.write_bytes(b"new")
        assert contents(target.parent) == {"state.json": b"old", "state.tmp": b"new"}
    assert contents(target.parent) == {"state.json": b"new"}


@pytest.mark.parametrize("error", [OSError, KeyboardInterrupt])
def test_failed_write_leaves_only_the_old_file(target: Path, error: type[BaseException]) -> None:
    with pytest.raises(error), open_atomically(target):
        raise error
    assert contents(target.parent) == {"state.json": b"old"}


def test_failed_rename_deletes_the_temporary_file(tmp_path: Path) -> None:
    folder = tmp_path / "folder"
    folder.mkdir()
    with pytest.raises(IsADirectoryError):
        write_atomically(folder, b"new")
    assert list(tmp_path.iterdir()) == [folder]


def test_private_file_does_not_inherit_from_a_leftover(target: Path) -> None:
    leftover = target.with_suffix(".partial")
    leftover.write_bytes(b"left by a crash")
    leftover.chmod(0o644)
    write_atomically(target, b"new", temporary=leftover, private=True)
    assert contents(target.parent) == {"state.json": b"new"}
    assert stat.S_IMODE(target.stat().st_mode) == 0o600


@pytest.mark.parametrize("fsync", [False, True])
def test_fsync_is_optional_and_precedes_the_rename(
    target: Path, monkeypatch: pytest.MonkeyPatch, fsync: bool
) -> None:
    flushed: list[dict[str, bytes]] = []
    monkeypatch.setattr(os, "fsync", lambda _: flushed.append(contents(target.parent)))
    write_atomically(target, b"new", fsync=fsync)
    with atomic_path(target, fsync=fsync) as temporary:
        temporary.write_bytes(b"newer")
    expected = [
        {"state.json": b"old", "state.tmp": b"new"},
        {"state.json": b"new", "state.tmp": b"newer"},
    ]
    assert flushed == (expected if fsync else [])
