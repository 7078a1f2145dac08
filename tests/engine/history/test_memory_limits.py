"""DuckDB's memory limits follow the container's."""

from functools import partial

import pytest
from msgspec.structs import replace

from engine.core import memory_budget
from engine.core.clock import SystemClock
from engine.core.system.memory import cgroup_memory
from engine.history.export.files import ExportedTable
from engine.history.queries.run_contexts import inputs_of
from engine.history.retention.cold_archive import write_day
from engine.history.storage import memory_limits
from engine.history.storage.compaction import compact
from engine.history.storage.memory_limits import HISTORY_MB, QUERY_MB, memory_limit
from engine.history.storage.schema import RUN_CONTEXTS, STORED
from engine.history.storage.transfer import packed_range_end
from engine.history.store import History
from engine.model.runs.context import RunContext
from tests.engine.history.events import committed, ended

V1 = ("4:memory:/docker/a\n3:cpu:/\n0::/", "memory/memory.limit_in_bytes", "memory.usage_in_bytes")
V2 = ("0::/", "memory.max", "memory.current")


@pytest.mark.parametrize(
    ("layout", "limit", "expected"),
    [
        (None, None, ("2000MB", "512MB")),
        (V2, "max", ("2000MB", "512MB")),
        (V2, 2 << 30, ("536MB", "512MB")),
        (V2, 256 << 20, ("250MB", "128MB")),
        (V1, 1 << 30, ("268MB", "268MB")),
        (V1, 2**63 - 4096, ("2000MB", "512MB")),
    ],
)
def test_a_database_gets_a_share_of_the_container(tmp_path, monkeypatch, layout, limit, expected):
    if layout:
        groups, limit_file, usage_file = layout
        for folder in ("self", "memory"):
            (tmp_path / folder).mkdir()
        (tmp_path / "self/cgroup").write_text(groups)
        (tmp_path / limit_file).write_text(f"{limit}\n")
        (tmp_path / limit_file).with_name(usage_file).write_text("1\n")
    monkeypatch.setattr(memory_budget, "cgroup_memory", partial(cgroup_memory, tmp_path, tmp_path))
    monkeypatch.setattr(memory_limits, "BUDGET", memory_budget.MemoryBudget())
    assert (memory_limit(HISTORY_MB), memory_limit(QUERY_MB)) == expected


@pytest.mark.slow
def test_a_day_of_large_responses_moves_to_cold_storage_in_a_small_container(tmp_path, monkeypatch):
    monkeypatch.setattr(memory_budget.BUDGET, "setting", 1 << 30)
    history = History(tmp_path, node="n", clock=SystemClock(), export_every_s=0)
    history.start()
    try:
        with history.cursor() as db:
            for start in range(0, 40_000, 5_000):
                db.execute(
                    "INSERT INTO attempts SELECT range, 0, '2026-12-01', 'exe', 'job', 'name', "
                    "'default', 1, 'success', 'n', NULL, '2026-12-01', 1, 200, '', "
                    f"repeat(md5(range::TEXT), 128), '[]' FROM range({start}, {start + 5_000})"
                )
            assert write_day(db, history.export_dir / "day", "2026-12-01", "old").attempts == 40_000
    finally:
        history.stop()


@pytest.fixture
def small_history(tmp_path, monkeypatch):
    monkeypatch.setattr(memory_budget.BUDGET, "setting", 1 << 30)
    history = History(tmp_path, node="n", clock=SystemClock(), export_every_s=0)
    history.start()
    yield history
    history.stop()


def large_runs_end(index, count):
    events = [ended(index, position)[1] for position in range(count)]
    for position, event in enumerate(events):
        context = RunContext(inputs={"file": f"{index:04}{position:04}" * 500_000})
        events[position] = replace(event, execution=replace(event.execution, context=context))
    return committed(index, "RecordResults", *events)


@pytest.mark.slow
@pytest.mark.parametrize("entries", [1, 80])
def test_runs_with_more_values_than_fit_in_memory_end_in_a_row(small_history, entries):
    history = small_history
    for index in range(1, entries + 1):
        history.project(large_runs_end(index, 80 // entries))
        assert history.wait_for(index, 60), history.writer.write_error
    compact(history)
    history.stop()
    history.start()
    assert entries == 1 or packed_range_end(history.export_range(0, entries)) == 9
    assert len(inputs_of(history, "exe_1_0")["file"]) == 4_000_000
    table = ExportedTable(history.export_dir, RUN_CONTEXTS)
    with history.cursor() as db:
        [(day,)] = db.execute("SELECT DISTINCT recorded_at::DATE::TEXT FROM executions").fetchall()
        table.rebuild(db, day, entries)
        table.merge(db, day, 1, entries)
    assert [file.rows for file in table.files()] == [80]

    for _ in range(2):
        history.remove([("DELETE FROM run_contexts", {})], [])
    with history.cursor() as db:
        assert db.execute("SELECT current_setting('max_vacuum_tasks')").fetchall() == [(100,)]


def test_an_interrupted_write_of_large_values_leaves_no_duplicates(small_history, monkeypatch):
    history, entry = small_history, large_runs_end(1, 6)
    with monkeypatch.context() as patch:
        patch.setattr(history.writer, "_commit", None)
        history.project(entry)
        history.stop()
    history.start()  # the entry is still queued
    assert history.wait_for(1, 60)
    with history.cursor() as db:
        assert db.execute("SELECT count(*) FROM run_contexts").fetchall() == [(6,)]
        assert history.rows == sum(len(db.table(table.name)) for table in STORED)
