"""What a worker keeps until the cluster has it."""

from __future__ import annotations

from pathlib import Path

import pytest

from app.features.workers.agent import journal
from app.features.workers.agent.journal import FILE, DataDirInUse, Journal
from app.features.workers.exchange import FinishedCommand
from engine.dispatch.commands import Ran


def ended(number: int) -> FinishedCommand:
    return FinishedCommand(f"exe_{number}", 1, 5, Ran(began=True, exit_status=number))


def test_what_was_not_delivered_is_there_after_a_kill(tmp_path: Path) -> None:
    first = Journal(tmp_path)
    for number in range(3):
        first.add(ended(number))
    first.delivered([ended(0)])
    first.close()  # the kernel would do it, too
    with (tmp_path / FILE).open("ab") as file:
        file.write(b'{"execution_id":"exe_9","att')  # the process was killed as it wrote
    again = Journal(tmp_path)
    assert again.undelivered(9) == [ended(0), ended(1), ended(2)], "delivered again, and late"
    again.delivered(again.undelivered(9))
    assert len(again) == 0
    assert (tmp_path / FILE).read_bytes() == b""
    again.close()


def test_it_stays_small_while_results_come_and_go(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(journal, "BYTES_MAX", 2_000)
    kept = Journal(tmp_path)
    kept.add(ended(-1))
    for number in range(200):
        kept.add(ended(number))
        kept.delivered([ended(number)])
        assert (tmp_path / FILE).stat().st_size < 2_500
    kept.close()
    again = Journal(tmp_path)
    assert ended(-1) in again.undelivered(99), "the others come once more, and too late"
    again.close()


def test_two_workers_do_not_share_it(tmp_path: Path) -> None:
    first = Journal(tmp_path)
    with pytest.raises(DataDirInUse, match="--data-dir"):
        Journal(tmp_path)
    first.close()
    Journal(tmp_path).close()
