"""The work that the history does for common loads, counted in statements, bytes and imports."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pyarrow.parquet as pq
import pytest

from engine.core.clock import SystemClock
from engine.core.ids import Instant
from engine.history.export import jobs as jobs_export
from engine.history.export.exporter import MERGE_AT, SMALL_BYTES, Exporter, merge_count
from engine.history.export.jobs import JobsFile
from engine.history.storage import block_cache, derived
from engine.history.storage.schema import JOBS
from engine.history.store import DERIVED, History
from engine.model.jobs.job import Job
from tests.engine.history.events import NOON, CurrentJobs, committed, ended, make_job


class ManualClock:
    passed_us = 0

    def now_us(self) -> int:
        return NOON

    def monotonic_us(self) -> int:
        return NOON + self.passed_us


class RecordingCursor:
    def __init__(self, cursor: Any, statements: list[str]) -> None:
        self._cursor, self._statements = cursor, statements

    def execute(self, text: str, *values: Any) -> Any:
        self._statements.append(text)
        return self._cursor.execute(text, *values)


@pytest.fixture
def history(tmp_path: Path) -> Iterator[History]:
    history = History(tmp_path, node="n", clock=SystemClock(), export_every_s=0)
    history.start()
    history.derived_tables.stop()
    yield history
    history.stop()


@contextmanager
def recording(history: History) -> Iterator[list[str]]:
    """Yield a list that receives the statements that are executed on the history."""
    statements: list[str] = []
    open_cursor = history.cursor

    @contextmanager
    def cursor() -> Iterator[RecordingCursor]:
        with open_cursor() as opened:
            yield RecordingCursor(opened, statements)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(history, "cursor", cursor)
        yield statements


def record_run(history: History, index: int) -> None:
    history.project(committed(index, "RecordExecutions", *ended(index)))
    assert history.wait_for(index, 120)


def test_an_export_round_takes_one_statement_per_table_with_new_rows(history: History) -> None:
    exporter = Exporter(history, clock=ManualClock())
    record_run(history, 1)
    exporter.run_once()
    record_run(history, 2)
    with recording(history) as statements:
        exporter.run_once()
        exporter.run_once()
    assert [text.split()[0] for text in statements] == ["COPY", "COPY"]


def test_commits_reuse_one_cursor_and_its_views(history: History) -> None:
    record_run(history, 1)
    assert history.writer._inserter is not None
    statements: list[str] = []
    cursor = history.writer._inserter.cursor
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(history.writer._inserter, "cursor", RecordingCursor(cursor, statements))
        record_run(history, 2)
    assert [text.split()[0] for text in statements] == ["BEGIN", *["INSERT"] * 3, "COMMIT"]


def test_cached_blocks_are_released_unless_a_query_is_running(
    history: History, monkeypatch: pytest.MonkeyPatch
) -> None:
    def write_and_measure(index: int) -> tuple[int, str]:
        history.connection.block_cache._due_us = 0
        record_run(history, index)
        with history.writer._writing, history.connection.cursor() as db:
            return db.execute(
                "SELECT memory_usage_bytes, current_setting('memory_limit') FROM duckdb_memory() "
                "WHERE tag = 'BASE_TABLE'"
            ).fetchall()[0]

    monkeypatch.setattr(block_cache, "RETAINED_BYTES", 1 << 20)
    with history.cursor() as db:
        db.execute("CREATE TABLE filler AS SELECT hash(range) AS n FROM range(500_000)")
        db.execute("CHECKPOINT h; SELECT sum(n) FROM filler").fetchall()
        cached, limit = write_and_measure(1)
    trimmed, restored_limit = write_and_measure(2)
    assert trimmed <= 1 << 20 < cached
    assert restored_limit == limit


def test_merges_rewrite_each_row_only_a_few_times() -> None:
    sizes: list[int] = []
    rounds, size, rewritten = 2_000, 30_000, 0
    for _ in range(rounds):
        sizes.append(size)
        if count := merge_count(sizes):
            sizes[-count:] = [sum(sizes[-count:])]
            rewritten += sizes[-1]
        assert sum(size < SMALL_BYTES for size in sizes) < MERGE_AT
    assert rewritten < 5 * rounds * size


def test_derived_tables_wait_for_many_rows_old_rows_or_changed_rows(
    history: History, monkeypatch: pytest.MonkeyPatch
) -> None:
    clock = ManualClock()
    updater = derived.DerivedTableUpdater(history, DERIVED, clock=clock)
    monkeypatch.setattr(derived, "PASS_ROWS", 4)

    def passes() -> bool:
        with recording(history) as statements:
            updater.run_if_due()
        return bool(statements)

    assert passes()
    record_run(history, 1)
    assert not passes()
    record_run(history, 2)
    assert passes()
    clock.passed_us += derived.PASS_WAIT_US
    assert not passes()
    record_run(history, 3)
    assert passes()
    history.remove([("DELETE FROM executions WHERE raft_index = 1", {})], [])
    assert passes()


class RunningJobs(CurrentJobs):
    """Jobs that only change by running."""

    def __init__(self, count: int) -> None:
        super().__init__(count)
        self._jobs = [make_job(number) for number in range(count)]
        self.last_us: Instant | None = None

    def jobs(self) -> list[Job]:
        return self._jobs

    def run_times(self, job: Job) -> tuple[Instant | None, Instant | None]:
        return NOON + self._jobs.index(job), self.last_us


def test_runs_update_the_jobs_file_without_building_documents(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(jobs_export, "ROWS_AT_ONCE", 2)
    source, updated, rebuilt = RunningJobs(5), JobsFile(tmp_path / "a"), JobsFile(tmp_path / "b")
    updated.write(source)
    source.last_us = NOON
    rebuilt.write(source)
    monkeypatch.delattr(jobs_export, "job_document")
    updated.write(source)
    assert pq.read_table(updated.path) == pq.read_table(rebuilt.path)


def test_the_export_of_jobs_waits_for_a_burst_to_end(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(jobs_export, "ROWS_AT_ONCE", 1)
    monkeypatch.setattr(jobs_export, "BURST_POLL_S", 0)
    source, open_runs, remaining = RunningJobs(2), [0, 9000, 4000, 0, 0], []
    source.count_open_runs = lambda: open_runs.pop(0)
    source.run_times = lambda _: remaining.append(len(open_runs)) or (None, None)
    JobsFile(tmp_path).write(source)
    assert remaining == [4, 1]


def test_the_jobs_file_has_its_columns_without_jobs(history: History) -> None:
    history.set_jobs_source(CurrentJobs(0))
    Exporter(history, clock=ManualClock()).run_once()
    assert pq.read_table(JobsFile(history.export_dir).path) == JOBS.arrow.empty_table()


IMPORTS = """
import sys
from pathlib import Path
from engine.core.clock import SystemClock
from engine.history.store import History
from tests.engine.history.events import CurrentJobs, story

for entries in [], story():
    history = History(Path(sys.argv[1]), node="n", clock=SystemClock())
    history.set_jobs_source(CurrentJobs(len(entries)))
    history.start()
    for entry in entries:
        history.project(entry)
    history.stop()
    print(*(name for name in ("numpy", "pyarrow", "pandas") if name in sys.modules), sep=",")
"""


@pytest.mark.slow
def test_an_empty_history_needs_no_pyarrow_and_rows_need_no_pandas(tmp_path: Path) -> None:
    command = [sys.executable, "-c", IMPORTS, str(tmp_path)]
    root = Path(__file__).parents[2]
    result = subprocess.run(command, cwd=root, capture_output=True, text=True, check=True)
    assert result.stdout.splitlines() == ["", "numpy,pyarrow"]
