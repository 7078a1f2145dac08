from __future__ import annotations

import logging
import random
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import duckdb
import pytest
from msgspec import structs

from engine.core.clock import SystemClock
from engine.core.errors import CorruptData
from engine.history.storage.progress import WriteProgress
from engine.history.store import History
from engine.state.messages.executions import AttemptEnded
from tests.engine.history.events import begun, committed, ended, story
from tests.integration import history_child
from tests.kit.history_hash import content_hash
from tests.kit.lazy_history import migrated

ROOT = Path(__file__).resolve().parents[2]
Open = Callable[[str], History]


@pytest.fixture
def open_history(tmp_path: Path) -> Iterator[Open]:
    opened: list[History] = []

    def start(name: str) -> History:
        history = History(
            migrated(tmp_path / name), node=name, clock=SystemClock(), export_every_s=0
        )
        history.start()
        opened.append(history)
        return history

    yield start
    for history in opened:
        history.stop()


@pytest.mark.main_path
def test_projected_entries_can_be_read_back(open_history: Open) -> None:
    history = open_history("a")
    for entry in story():
        history.project(entry)
    assert history.wait_for(12, 120)
    assert history.watermark == 12
    assert history.lag == 0
    assert history.rows == 37
    assert history.lag == 0
    assert not history.wait_for(13, 0.01)


def test_an_entry_at_or_below_the_watermark_is_skipped(open_history: Open) -> None:
    history = open_history("a")
    for _ in range(3):
        for entry in story():
            history.project(entry)
    assert history.wait_for(12, 120)
    before = content_hash(history, 12)
    history.stop()
    history.start()
    assert history.watermark == 12
    for entry in story():
        history.project(entry)
    assert history.rows == 37
    assert content_hash(history, 12) == before


def test_a_commit_that_raises_after_succeeding_is_not_repeated(
    open_history: Open, monkeypatch: pytest.MonkeyPatch
) -> None:
    """This happens if the disk fills up before the checkpoint that follows a commit."""
    healthy, failing = open_history("whole"), open_history("failing")
    failed = []

    class Failing:
        """A cursor that raises once, after a successful commit."""

        def __init__(self, cursor: duckdb.DuckDBPyConnection):
            self._cursor = cursor

        def __getattr__(self, name: str) -> Any:
            return getattr(self._cursor, name)

        def execute(self, sql: str, *parameters: Any) -> Any:
            result = self._cursor.execute(sql, *parameters)
            if sql == "COMMIT" and not failed:
                failed.append(sql)
                raise duckdb.IOException("No space left on device")
            return result

    new_cursor = failing.connection.new_cursor
    monkeypatch.setattr(failing.connection, "new_cursor", lambda: Failing(new_cursor()))
    for history in (healthy, failing):
        for entry in story():
            history.project(entry)
        assert history.wait_for(12, 120)
    assert failed
    assert content_hash(failing, 12) == content_hash(healthy, 12)
    assert (failing.rows, failing.lag, failing.writer.write_error) == (healthy.rows, 0, "")


def test_rows_do_not_depend_on_how_entries_are_batched(open_history: Open) -> None:
    at_once, one_by_one = open_history("a"), open_history("b")
    for entry in story():
        at_once.project(entry)
        one_by_one.project(entry)
        assert one_by_one.wait_for(entry.index, 120)
    assert at_once.wait_for(12, 120)
    for upto in (3, 6, 12):
        assert content_hash(at_once, upto) == content_hash(one_by_one, upto)
    assert content_hash(at_once, 3) != content_hash(at_once, 6)


def test_empty_entries_move_the_watermark(open_history: Open) -> None:
    history = open_history("a")
    for index in range(1, 400):
        history.project(begun(index))
    assert history.wait_for(399, 120)
    assert history.rows == 0


def test_empty_entries_become_durable_without_anyone_waiting(open_history: Open) -> None:
    history = open_history("a")
    history.project(begun(1))
    for _ in range(500):
        if history.watermark == 1:
            break
        time.sleep(0.01)
    assert history.watermark == 1


def test_an_exported_range_is_imported_row_for_row(open_history: Open) -> None:
    source, target = open_history("a"), open_history("b")
    for entry in story():
        source.project(entry)
    assert source.wait_for(12, 120)
    target.import_range(source.export_range(0, 6))
    assert target.watermark == 6
    assert content_hash(target, 6) == content_hash(source, 6)
    target.import_range(source.export_range(3, 12))  # overlaps existing rows
    target.import_range(source.export_range(3, 12))  # duplicate import
    assert content_hash(target, 12) == content_hash(source, 12)
    assert target.rows == source.rows
    target.stop()
    target.start()
    assert target.watermark == 12


@pytest.mark.slow
def test_a_long_range_is_split_only_between_entries(open_history: Open) -> None:
    source, target = open_history("a"), open_history("b")
    for entry in story():
        source.project(entry)
    assert source.wait_for(12, 120)
    ends = []
    while target.watermark < 12:
        target.import_range(source.export_range(target.watermark, 12, rows_max=2))
        ends.append(target.watermark)
    assert len(ends) > 4
    assert ends == sorted(set(ends))
    assert content_hash(target, 12) == content_hash(source, 12)


def test_a_range_imported_during_a_write_does_not_duplicate_rows(
    open_history: Open, monkeypatch: pytest.MonkeyPatch
) -> None:
    source, target = open_history("a"), open_history("b")
    for entry in story():
        source.project(entry)
    assert source.wait_for(12, 120)
    data = source.export_range(0, 12)
    takers: list[threading.Thread] = []

    def import_after_commit(progress: WriteProgress, *args: Any, **options: Any) -> WriteProgress:
        """Start an import between the writer's commit and its bookkeeping."""
        if not takers:
            takers.append(threading.Thread(target=target.import_range, args=(data,)))
            takers[0].start()
            takers[0].join(0.5)
        return after_commit(progress, *args, **options)

    after_commit = WriteProgress.after_commit
    monkeypatch.setattr(WriteProgress, "after_commit", import_after_commit)
    for entry in story()[:6]:
        target.project(entry)
    assert target.wait_for(12, 120)
    takers[0].join()
    assert target.rows == source.rows
    assert content_hash(target, 12) == content_hash(source, 12)


def test_a_damaged_or_gapped_range_is_refused_and_changes_nothing(open_history: Open) -> None:
    source, target = open_history("a"), open_history("b")
    for entry in story():
        source.project(entry)
    assert source.wait_for(12, 120)
    data = source.export_range(0, 12)
    broken = data[:-10] + bytes([data[-10] ^ 1]) + data[-9:]
    for bad in (broken, b"", b"nonsense"):
        with pytest.raises(CorruptData):
            target.import_range(bad)
    with pytest.raises(CorruptData):
        target.import_range(source.export_range(6, 12))
    with pytest.raises(CorruptData):
        source.export_range(0, 13)
    assert (target.watermark, target.rows) == (0, 0)


@pytest.mark.slow
def test_many_threads_read_while_one_writes(open_history: Open) -> None:
    history = open_history("a")
    errors: list[BaseException] = []

    def read() -> None:
        try:
            for _ in range(20):
                content_hash(history, history.watermark)
        except BaseException as error:
            errors.append(error)

    threads = [threading.Thread(target=read) for _ in range(4)]
    for thread in threads:
        thread.start()
    for index in range(1, 300):
        history.project(committed(index, "RecordExecutions", *ended(index)))
    for thread in threads:
        thread.join()
    assert history.wait_for(299, 120)
    assert errors == []


@pytest.mark.slow
@pytest.mark.parametrize("what", ["wal", "file"])
def test_a_corrupt_file_is_quarantined_and_the_history_starts_empty(
    open_history: Open, tmp_path: Path, what: str, caplog: pytest.LogCaptureFixture
) -> None:
    data = tmp_path / "a"
    script = (
        "import sys, os\nfrom pathlib import Path\n"
        "from engine.core.clock import SystemClock\nfrom engine.history.store import History\n"
        "from tests.engine.history.events import story\n"
        "h = History(Path(sys.argv[1]), node='c', clock=SystemClock())\nh.start()\n"
        "for entry in story(): h.project(entry)\n"
        "assert h.wait_for(12, 120)\nos._exit(0)\n"  # no checkpoint: the rows are in the WAL
    )
    subprocess.run([sys.executable, "-c", script, str(data)], check=True, cwd=ROOT)
    target = data / ("history.duckdb.wal" if what == "wal" else "history.duckdb")
    content = bytearray(target.read_bytes())
    if what == "wal":
        # Corrupt the inside of an entry: DuckDB treats a damaged length field as the end of an
        # unfinished write.
        content[content.index(b"executions")] ^= 0xFF
    else:
        content[:64] = bytes(64)
    target.write_bytes(content)
    with caplog.at_level(logging.ERROR):
        history = open_history("a")
    assert "cannot be read" in caplog.text
    assert (history.watermark, history.rows) == (0, 0)
    assert list(data.glob("history.duckdb*.corrupt-*"))
    for entry in story():
        history.project(entry)
    assert history.wait_for(12, 120)
    assert history.rows == 37


@pytest.mark.slow
def test_a_locked_file_is_not_mistaken_for_a_corrupt_one(
    open_history: Open, tmp_path: Path
) -> None:
    open_history("a")
    script = (
        "import sys\nfrom pathlib import Path\n"
        "from engine.core.clock import SystemClock\nfrom engine.history.store import History\n"
        "History(Path(sys.argv[1]), node='c', clock=SystemClock()).start()\n"
    )
    process = subprocess.run(
        [sys.executable, "-c", script, str(tmp_path / "a")],
        check=False,
        cwd=ROOT,
        capture_output=True,
        text=True,
    )
    assert process.returncode != 0
    assert "lock" in process.stderr
    assert not list((tmp_path / "a").glob("*.corrupt-*"))


@pytest.mark.slow
def test_a_kill_at_any_moment_neither_loses_nor_duplicates_rows(tmp_path: Path) -> None:
    chance = random.Random(7)
    acknowledged = 0
    for _ in range(6):
        child = subprocess.Popen(
            [sys.executable, "-m", "tests.integration.history_child", str(tmp_path)],
            stdout=subprocess.PIPE,
            text=True,
            cwd=ROOT,
        )
        assert child.stdout is not None
        for _ in range(chance.randint(1, 12)):
            acknowledged = int(child.stdout.readline())
        time.sleep(chance.random() * 0.05)
        child.kill()
        rest = child.communicate()[0].split()
        acknowledged = int(rest[-1]) if rest and rest[-1].isdigit() else acknowledged
        history = History(tmp_path, node="parent", clock=SystemClock())
        history.start()
        try:
            upto = history.watermark
            assert upto >= acknowledged
            for table in ("executions", "attempts"):
                with history.cursor() as cursor:
                    row = cursor.execute(
                        f"SELECT count(*), count(DISTINCT (raft_index, raft_pos)), "
                        f"coalesce(max(raft_index), 0) FROM {table}"
                    ).fetchone()
                assert row == (upto * history_child.PER_ENTRY,) * 2 + (upto,)
        finally:
            history.stop()


def test_changes_of_jobs_are_counted_for_the_export(open_history: Open) -> None:
    history = open_history("a")
    before = history.job_changes
    for entry in story():
        history.project(entry)
    assert history.wait_for(12, 120)
    assert history.job_changes == before + 5


def test_an_entry_that_cannot_be_written_stays_pending_and_is_logged(
    open_history: Open, caplog: pytest.LogCaptureFixture
) -> None:
    history = open_history("a")
    attempt, end = ended(1)
    assert isinstance(attempt, AttemptEnded)
    bad = structs.replace(attempt, result=structs.replace(attempt.result, status_code=2**40))
    entry = committed(1, "RecordExecutions", bad, end)
    history.project(entry)
    assert not history.wait_for(1, 1.0)
    assert history.writer.write_error
    assert history.lag == 1
    assert "not in the history yet" in caplog.text
    history.stop()


def test_reading_a_closed_history_raises(open_history: Open) -> None:
    history = open_history("a")
    history.stop()
    with pytest.raises(duckdb.ConnectionException, match="not open"):
        content_hash(history, 1)
