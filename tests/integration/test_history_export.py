from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import duckdb
import pytest

from engine.core.clock import SystemClock
from engine.history.export import reader
from engine.history.export.exporter import MERGE_AT, Exporter, export_progress
from engine.history.export.manifest import live_paths
from engine.history.export.reader import SegmentReader
from engine.history.export.segments import day_folders
from engine.history.storage.schema import STORED
from engine.history.store import History
from tests.engine.history.events import NOON, CurrentJobs, begun, committed, ended, story
from tests.kit.lazy_history import migrated

DAY = 86_400


@pytest.fixture
def history(tmp_path: Path) -> Iterator[History]:
    history = History(migrated(tmp_path), node="n", clock=SystemClock(), export_every_s=0)
    history.start()
    yield history
    history.stop()


class FrozenClock:
    """A clock frozen at noon on the test day. Its monotonic time is advanced manually."""

    gone_us = 0

    def now_us(self) -> int:
        return NOON

    def monotonic_us(self) -> int:
        return NOON + self.gone_us


def read(history: History, table: str) -> list[tuple[Any, ...]]:
    with duckdb.connect() as outside:
        return outside.execute(
            f"SELECT raft_index, raft_pos FROM "
            f"read_parquet('{history.export_dir}/{table}/**/*.parquet')"
        ).fetchall()


def stored(history: History, table: str) -> list[tuple[Any, ...]]:
    with history.cursor() as cursor:
        return cursor.execute(f"SELECT raft_index, raft_pos FROM {table} ORDER BY ALL").fetchall()


@pytest.mark.slow
def test_external_readers_see_each_row_once_despite_merges(history: History) -> None:
    exporter = Exporter(history, clock=FrozenClock())
    for entry in story():
        history.project(entry)
        assert history.wait_for(entry.index, 120)
        assert exporter.run_once() == entry.index
    for index in range(13, 13 + 2 * MERGE_AT):
        history.project(committed(index, "RecordExecutions", *ended(index)))
        assert history.wait_for(index, 120)
        exporter.run_once()
        assert len(live_paths(history.export_dir, "executions")) < MERGE_AT
    for table in STORED:
        assert read(history, table.name) == stored(history, table.name)
    assert not list(history.export_dir.glob("**/*.tmp"))


def test_a_reader_retries_when_a_merge_removed_its_files(
    history: History, monkeypatch: pytest.MonkeyPatch
) -> None:
    history.project(committed(1, "RecordExecutions", *ended(1)))
    assert history.wait_for(1, 120)
    Exporter(history, clock=FrozenClock()).run_once()
    removed = (
        history.export_dir / "executions" / "d=2026-11-25" / "seg-000000000000-000000000000.parquet"
    )
    listed = iter([[removed], live_paths(history.export_dir, "executions")])
    monkeypatch.setattr(
        reader, "live_paths", lambda _, table: next(listed) if table == "executions" else []
    )
    assert SegmentReader(history.export_dir).jobs_with_runs_after(0) == (["job_1"], 1)
    monkeypatch.setattr(reader, "live_paths", lambda *_: [removed])
    with pytest.raises(duckdb.IOException):
        SegmentReader(history.export_dir).jobs_with_runs_after(0)


def test_rows_are_partitioned_by_day(history: History) -> None:
    for index in (1, 2, DAY, DAY + 1):
        history.project(committed(index, "RecordExecutions", *ended(index)))
    assert history.wait_for(DAY + 1, 120)
    Exporter(history, clock=FrozenClock()).run_once()
    folders = day_folders(history.export_dir, "executions")
    assert [folder.name for folder in folders] == ["d=2026-11-25", "d=2026-11-26"]
    assert read(history, "executions") == stored(history, "executions")


def test_a_past_day_is_merged_into_one_file(history: History) -> None:
    class Tomorrow(FrozenClock):
        def now_us(self) -> int:
            return NOON + DAY * 1_000_000

    today = Exporter(history, clock=FrozenClock())
    for index in (1, 2, 3):
        history.project(committed(index, "RecordExecutions", *ended(index)))
        assert history.wait_for(index, 120)
        today.run_once()
    assert len(live_paths(history.export_dir, "executions")) == 3
    exporter = Exporter(history, clock=Tomorrow())
    exporter.start()
    exporter.stop()
    assert len(live_paths(history.export_dir, "executions")) == 1
    assert read(history, "executions") == stored(history, "executions")


@pytest.mark.slow
def test_segments_beyond_the_saved_progress_are_rewritten_after_a_crash(history: History) -> None:
    exporter = Exporter(history, clock=FrozenClock())
    for entry in story():
        history.project(entry)
    assert history.wait_for(12, 120)
    exporter.run_once()
    progress_file = history.export_dir / "progress.json"
    old_progress = progress_file.read_bytes()
    history.project(committed(20, "RecordExecutions", *ended(20)))
    assert history.wait_for(20, 120)
    exporter.run_once()
    progress_file.write_bytes(old_progress)  # simulates a kill before the progress was saved
    (history.export_dir / "executions" / "left.tmp").touch()
    history.project(committed(21, "RecordExecutions", *ended(21)))
    assert history.wait_for(21, 120)
    restarted = Exporter(history, clock=FrozenClock())
    restarted.start()
    restarted.stop()
    assert export_progress(history.export_dir)[0] == 21
    for table in STORED:
        assert read(history, table.name) == stored(history, table.name)
    assert not list(history.export_dir.glob("**/*.tmp"))


def exported_once(history: History) -> tuple[CurrentJobs, FrozenClock, Exporter]:
    jobs, clock = CurrentJobs(1), FrozenClock()
    exporter = Exporter(history, clock=clock)
    history.set_jobs_source(jobs)
    exporter.run_once()
    return jobs, clock, exporter


def test_the_jobs_are_exported_when_one_changed(history: History) -> None:
    jobs, clock, exporter = exported_once(history)
    exporter.run_once()
    clock.gone_us = 3_600_000_000
    exporter.run_once()
    assert jobs.asked == 1  # no job changed, so elapsed time does not matter
    jobs.changes = 2
    history.project(story()[1])
    history.project(story()[2])
    assert history.wait_for(3, 120)
    exporter.run_once()
    assert jobs.asked == 2
    with duckdb.connect() as outside:
        rows = outside.execute(
            f"SELECT name, tags->>'team' FROM '{history.export_dir}/jobs/jobs.parquet'"
        ).fetchall()
    assert rows == [("backup-0", "blue"), ("backup-1", "blue")]


def test_a_slow_job_export_waits_longer_for_a_burst_to_end(history: History) -> None:
    jobs, clock, exporter = exported_once(history)
    exporter._jobs_took_us = 1_000_000
    jobs.changes = 2
    clock.gone_us = 60_000_000
    for index in range(1, 7):
        assert jobs.asked == 1
        history.project(committed(index, "RecordExecutions", *ended(index)))
        assert history.wait_for(index, 120)
        exporter.run_once()
    assert jobs.asked == 2


def test_the_job_export_yields_to_pending_runs_once(history: History) -> None:
    jobs, clock, exporter = exported_once(history)
    jobs.changes = 2
    clock.gone_us = 60_000_000
    with history.writer._writing:  # keeps new entries pending
        history.project(begun(1))
        exporter.run_once()
        assert jobs.asked == 1
        exporter.run_once()
        assert jobs.asked == 2


def test_a_history_exports_automatically(tmp_path: Path) -> None:
    history = History(migrated(tmp_path), node="n", clock=SystemClock(), export_every_s=60)
    history.set_jobs_source(CurrentJobs())
    history.start()
    for entry in story():
        history.project(entry)
    history.stop()  # writes and exports what is left
    assert export_progress(history.export_dir)[0] == 12
    assert len(read(history, "executions")) == 5
    assert (history.export_dir / "jobs" / "jobs.parquet").exists()


def test_nothing_but_the_export_folder_can_be_written(history: History, tmp_path: Path) -> None:
    with history.cursor() as cursor, pytest.raises(duckdb.Error):
        cursor.execute(f"COPY (SELECT 1) TO '{tmp_path}/out.parquet'")
    with history.cursor() as cursor, pytest.raises(duckdb.Error):
        cursor.execute("SET GLOBAL enable_external_access=true")
