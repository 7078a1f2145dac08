from __future__ import annotations

import io
import os
import subprocess
import sys
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

from engine.core.clock import SystemClock
from engine.core.errors import InvalidDocument
from engine.history.export.exporter import Exporter
from engine.history.sandbox.interface import QueryContext
from engine.history.sandbox.pool import SqlSandbox
from engine.history.storage.views import COMPUTED, published_schema
from engine.history.store import History
from tests.engine.history.events import CurrentJobs, committed, ended, story

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def exported(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[History, Exporter]]:
    history = History(
        tmp_path_factory.mktemp("node"), node="n", clock=SystemClock(), export_every_s=0
    )
    history.start()
    exporter = Exporter(history, clock=SystemClock())
    history.set_jobs_source(CurrentJobs())
    for entry in story():
        history.project(entry)
    assert history.wait_for(12, 120)
    exporter.run_once()
    yield history, exporter
    history.stop()


@pytest.fixture(scope="module")
def sandbox(exported: tuple[History, Exporter]) -> Iterator[SqlSandbox]:
    sandbox = SqlSandbox(exported[0].export_dir, rows_max=5_000, seconds_max=60.0)
    yield sandbox
    sandbox.stop()


@pytest.fixture(scope="module")
def hasty(exported: tuple[History, Exporter]) -> Iterator[SqlSandbox]:
    """A sandbox with a time limit of one second."""
    sandbox = SqlSandbox(exported[0].export_dir, seconds_max=1.0)
    yield sandbox
    sandbox.stop()


NO_COMPUTED_ROWS = QueryContext(compute=lambda _: ())


def test_every_published_table_returns_the_columns_of_its_schema(sandbox: SqlSandbox) -> None:
    for table in published_schema():
        result = sandbox.query(f"SELECT * FROM {table['name']}", 1000, context=NO_COMPUTED_ROWS)
        expected = [{"name": c["name"], "type": c["type"]} for c in table["columns"]]
        assert result.columns == expected
        # The only anomaly of this history is two slow runs, which are no change.
        assert result.row_count > 0 or table["name"] in {"step_runs", "measure_changes", *COMPUTED}
        assert all(column["description"] for column in table["columns"])


def test_tables_without_any_segment_are_empty_tables(tmp_path: Path) -> None:
    sandbox = SqlSandbox(tmp_path, seconds_max=60.0)
    try:
        for table in published_schema():
            result = sandbox.query(f"SELECT * FROM {table['name']}", 10, context=NO_COMPUTED_ROWS)
            assert [c["name"] for c in result.columns] == [c["name"] for c in table["columns"]]
            assert result.rows == []
            assert result.as_of_us == 0
    finally:
        sandbox.stop()


def test_steps_are_unfolded_from_traces(sandbox: SqlSandbox) -> None:
    result = sandbox.query(
        "SELECT step, kind, happened_at, offset_ms, detail->>'status' FROM steps "
        "WHERE execution_id = 'exe_12_0' ORDER BY step",
        10,
    )
    assert result.rows == [
        [1, "prepare", "2026-11-25T12:00:12.020000Z", 0.0, None],
        [2, "response", "2026-11-25T12:00:12.120000Z", 100.0, "200"],
    ]


def test_new_segments_are_seen_by_the_next_query(
    exported: tuple[History, Exporter], sandbox: SqlSandbox
) -> None:
    history, exporter = exported
    before = sandbox.query("SELECT count(*) FROM executions", 1)
    assert before.rows is not None
    for index in range(100, 140):  # enough to be merged in between
        history.project(committed(index, "RecordExecutions", *ended(index)))
        assert history.wait_for(index, 120)
        exporter.run_once()
    after = sandbox.query("SELECT count(*), count(DISTINCT id) FROM executions", 1)
    assert after.rows == [[before.rows[0][0] + 40] * 2]
    assert after.as_of_us > before.as_of_us


@pytest.mark.parametrize("kind", ["csv", "arrow", "parquet"])
def test_results_are_available_as_csv_arrow_and_parquet(sandbox: SqlSandbox, kind: str) -> None:
    # kind is a valid format
    result = sandbox.query("SELECT range AS n, [1, 2] AS l FROM range(3)", 10, kind)  # type: ignore[arg-type]
    assert result.rows is None
    assert result.data is not None
    if kind == "csv":
        assert result.data.decode() == '"n","l"\n0,"[1,2]"\n1,"[1,2]"\n2,"[1,2]"\n'
    elif kind == "arrow":
        with pa.ipc.open_stream(result.data) as reader:
            assert reader.read_all().column("n").to_pylist() == [0, 1, 2]
    else:
        assert pq.read_table(io.BytesIO(result.data)).column("n").to_pylist() == [0, 1, 2]


def test_unusual_values_are_converted_to_plain_json(sandbox: SqlSandbox) -> None:
    result = sandbox.query(
        "SELECT 'nan'::DOUBLE, 1.5::DECIMAL(5, 2),"
        " 170141183460469231731687303715884105727::HUGEINT, 'x'::BLOB,"
        " {'a': [1]}, DATE '2026-11-25', TIME '12:00:00', INTERVAL 90 SECOND, NULL,"
        " TIMESTAMPTZ '2026-11-25 12:00:00+01', MAP {'k': 1}",
        1,
    )
    assert result.rows == [
        [
            None,
            1.5,
            "170141183460469231731687303715884105727",
            "eA==",
            {"a": [1]},
            "2026-11-25",
            "12:00:00",
            90.0,
            None,
            "2026-11-25T11:00:00Z",
            [["k", 1]],
        ]
    ]


def test_results_over_the_row_limit_are_truncated_and_flagged(sandbox: SqlSandbox) -> None:
    limited = sandbox.query("SELECT * FROM range(1000000000)", 10)
    assert (limited.row_count, limited.truncated) == (10, True)
    most = sandbox.query("SELECT * FROM range(1000000000)", 1_000_000_000)
    assert (most.row_count, most.truncated) == (5_000, True)
    exact = sandbox.query("SELECT * FROM range(10)", 10)
    assert (exact.row_count, exact.truncated) == (10, False)


@pytest.mark.parametrize(
    ("sql", "reason"),
    [
        ("SELECT nope FROM executions", "nope"),
        ("SELECT 1 / 'x'", "Conversion"),
        ("SELECT error('mine')", "mine"),
        ("DELETE FROM executions", "not a SELECT"),
        ("SELECT * FROM read_csv('/etc/passwd')", "read_csv"),
        ("SELECT 1,\n  lenght(id) FROM jobs", r'(?s)Did you mean "length".*LINE 2:   lenght'),
        (
            "SELECT * FROM run",
            "(?s)Table with name run does not exist.*in the statement: anomalies",
        ),
    ],
)
def test_a_failing_query_raises_with_a_reason(sandbox: SqlSandbox, sql: str, reason: str) -> None:
    with pytest.raises(InvalidDocument, match=reason):
        sandbox.query(sql, 10)
    assert sandbox.query("SELECT 42", 1).rows == [[42]]  # the next query is unaffected


@pytest.mark.parametrize(
    ("sql", "reason"),
    [
        ("SELECT count(*) FROM range(1000000) a, range(1000000) b", "longer than 1 s"),
        (
            "WITH RECURSIVE t AS (SELECT 1 a UNION ALL SELECT a + 1 FROM t) SELECT count(*) FROM t",
            "longer|memory",
        ),
        ("SELECT sum(a.range) OVER () FROM range(100000) a, range(100000) b", "longer|memory"),
        ("SELECT list(range) FROM range(1000000000)", "longer|memory"),
        ("SELECT length(repeat('x', 2000000000)) FROM range(9)", "memory"),
        ("SELECT string_agg(repeat('x', 1000000), '') FROM range(100000)", "longer|memory"),
        ("SELECT regexp_extract_all(repeat('a', 30000000), 'a')", "longer|memory"),
        ("SELECT lpad('x', 2000000000, 'y') FROM range(5)", "longer|memory"),
    ],
)
def test_a_query_over_the_time_or_memory_limit_raises_with_a_reason(
    hasty: SqlSandbox, sql: str, reason: str
) -> None:
    with pytest.raises(InvalidDocument, match=reason):
        hasty.query(sql, 10)


def test_a_stream_that_takes_too_long_for_a_chunk_raises(exported) -> None:
    sandbox = SqlSandbox(exported[0].export_dir, chunk_seconds_max=1.0)
    stream = sandbox.stream("SELECT count(*) FROM range(10000000) a, range(10000000) b", "csv")
    with pytest.raises(InvalidDocument, match="longer than 1 s"):
        stream.read()
    assert not sandbox._processes.alive
    assert not sandbox.running()


def test_a_stream_outlives_the_files_that_it_reads(
    exported: tuple[History, Exporter], sandbox: SqlSandbox, tmp_path: Path
) -> None:
    folder = exported[0].export_dir / "executions"
    ids = sandbox.query("SELECT id FROM executions", 1000).rows
    filler = "SELECT repeat('x', 1000) AS id FROM range(30000)"
    stream = sandbox.stream(f"{filler} UNION ALL SELECT id FROM executions", "arrow")
    first = stream.read()
    assert first is not None
    folder.rename(tmp_path / "gone")
    try:
        table = pa.ipc.open_stream(first + b"".join(iter(stream.read, None))).read_all()
    finally:
        (tmp_path / "gone").rename(folder)
        stream.close()
    assert [[run_id] for run_id in table.column("id").to_pylist()[30_000:]] == ids


def test_a_worker_starts_on_demand_is_reused_and_is_replaced_if_it_dies(exported) -> None:
    sandbox = SqlSandbox(exported[0].export_dir)
    try:
        assert not sandbox._processes.alive
        for number in (1, 2):
            assert sandbox.query(f"SELECT {number}", 1).rows == [[number]]
        (worker,) = sandbox._processes.alive
        os.kill(worker.pid, 9)
        worker.wait()
        assert sandbox.query("SELECT 42", 1).rows == [[42]]
    finally:
        sandbox.stop()


def test_queries_may_come_from_many_threads(sandbox: SqlSandbox) -> None:
    with ThreadPoolExecutor(6) as pool:
        results = pool.map(lambda n: sandbox.query(f"SELECT {n}", 1).rows, range(30))
    assert list(results) == [[[n]] for n in range(30)]


def test_a_worker_may_not_write_even_where_it_may_read(
    exported: tuple[History, Exporter], tmp_path: Path
) -> None:
    """Test the second line of defence: the limits that a worker process sets on itself."""
    script = (
        "import sys\nfrom pathlib import Path\n"
        "from engine.history.sandbox.worker import Worker, limit_process\n"
        "worker = Worker(Path(sys.argv[1]), 60.0, 256)\nlimit_process(256)\n"
        "import duckdb\n"
        "for sql in sys.argv[2:]:\n"
        "    try:\n        worker.tables.trusted.execute(sql)\n        print('done')\n"
        "    except duckdb.Error as error:\n        print('refused')\n"
    )
    root = exported[0].export_dir
    done = subprocess.run(
        [
            sys.executable,
            "-c",
            script,
            str(root),
            f"COPY (SELECT 1) TO '{root}/x.parquet'",
            f"COPY (SELECT 1) TO '{tmp_path}/x.parquet'",
            "SELECT * FROM read_text('/etc/passwd')",
            f"ATTACH '{root.parent}/history.duckdb'",
            f"ATTACH '{root}/y.duckdb'; CREATE TABLE y.t AS SELECT 1; CHECKPOINT y",
            "SET GLOBAL enable_external_access=true",
            "RESET lock_configuration",
        ],
        cwd=Path(__file__).resolve().parents[2],
        capture_output=True,
        text=True,
        check=True,
    )
    assert done.stdout.split() == ["refused"] * 7


def test_queries_succeed_while_the_jobs_are_exported_again(tmp_path):
    (tmp_path / "jobs").mkdir()
    sandbox, done = SqlSandbox(tmp_path, seconds_max=60.0), threading.Event()

    def export(count):
        pq.write_table(pa.table({"name": [*map(str, range(count))]}), tmp_path / "new")
        (tmp_path / "new").replace(tmp_path / "jobs" / "jobs.parquet")

    def keep_exporting():
        while not done.wait(0.001):
            export(100)
            export(1)

    export(1)
    with ThreadPoolExecutor() as pool:
        exporting = pool.submit(keep_exporting)
        try:
            for _ in range(20):
                rows = sandbox.query("SELECT max(name) FROM jobs", 1).rows
                assert rows in ([["0"]], [["99"]])
        finally:
            done.set()
            sandbox.stop()
    exporting.result()
