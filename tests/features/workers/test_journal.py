"""Tests for the journal in which a worker stores results until they are delivered."""

from __future__ import annotations

import errno
from contextlib import closing
from pathlib import Path

import pytest

from app.features.workers.agent import journal
from app.features.workers.agent.journal import FILE, DataDirInUse, Journal
from app.features.workers.exchange import FinishedCommand
from engine.dispatch.commands import Ran


def ended(number: int) -> FinishedCommand:
    return FinishedCommand(f"exe_{number}", 1, 5, Ran(began=True, exit_status=number))


def test_undelivered_results_survive_a_kill(tmp_path: Path) -> None:
    first = Journal(tmp_path)
    for number in range(3):
        first.add(ended(number))
    first.mark_delivered([ended(0)])
    first.close()  # the kernel would also close it after a kill
    with (tmp_path / FILE).open("ab") as file:
        file.write(b'{"execution_id":"exe_9","att')  # a partial write, cut off by the kill
    reopened = Journal(tmp_path)
    assert reopened.undelivered(9) == [ended(0), ended(1), ended(2)], "delivered again, and late"
    reopened.mark_delivered(reopened.undelivered(9))
    assert len(reopened) == 0
    assert (tmp_path / FILE).read_bytes() == b""
    reopened.close()


def test_the_journal_file_is_compacted(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(journal, "BYTES_MAX", 2_000)
    original = Journal(tmp_path)
    original.add(ended(-1))
    for number in range(200):
        original.add(ended(number))
        original.mark_delivered([ended(number)])
        assert (tmp_path / FILE).stat().st_size < 2_500
    original.close()
    reopened = Journal(tmp_path)
    assert ended(-1) in reopened.undelivered(99), "the others come once more, and too late"
    reopened.close()


def test_a_worker_starts_on_a_disk_without_room_for_another_file(tmp_path, monkeypatch):
    def disk_is_full(*_, **__):
        raise OSError(errno.ENOSPC, "No space left on device")

    with closing(Journal(tmp_path)) as first:
        first.add(ended(0))
    with (tmp_path / FILE).open("ab") as file:
        file.write(b'{"execution_id":"exe_9","att')
    monkeypatch.setattr(journal, "write_atomically", disk_is_full)
    with closing(Journal(tmp_path)) as second:
        second.add(ended(1))
    with closing(Journal(tmp_path)) as third:
        monkeypatch.setattr(journal.os, "write", disk_is_full)
        third.add(ended(2))
        monkeypatch.undo()
        assert third.undelivered(9) == [ended(0), ended(1), ended(2)]


def test_two_workers_cannot_share_a_journal(tmp_path: Path) -> None:
    first = Journal(tmp_path)
    with pytest.raises(DataDirInUse, match="--data-dir"):
        Journal(tmp_path)
    first.close()
    Journal(tmp_path).close()
