"""Tests for `chronosctl import history` with valid and invalid files."""

from __future__ import annotations

import gzip
import io
import json
from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from typer.testing import Result

from tests.kit.api_node import ApiNode

pytestmark = pytest.mark.slow

Run = Callable[..., Result]
HEAD = "job,start,end,status\n"
GOOD = "orders,2026-01-31T09:00:00Z,2026-01-31T09:00:05Z,success\n"
NEXT = "orders,2026-01-31T10:00:00Z,2026-01-31T10:00:09Z,failed\n"


@pytest.fixture
def write(tmp_path: Path) -> Callable[[str, str | bytes], str]:
    def to(name: str, text: str | bytes) -> str:
        path = tmp_path / name
        path.write_bytes(text.encode() if isinstance(text, str) else text)
        return str(path)

    return to


Write = Callable[[str, str | bytes], str]


def import_report(run: Run, *args: str) -> dict[str, Any]:
    result = run("import", "history", *args, "-o", "json")
    assert result.exit_code in (0, 1), result.output
    report: dict[str, Any] = json.loads(result.stdout)
    return report


def rows(api_node: ApiNode) -> list[tuple[Any, ...]]:
    assert api_node.history.wait_for(api_node.store.index, 120)
    with api_node.history.cursor() as db:
        return db.execute(
            "SELECT job_name, namespace, status, epoch_us(started_at), epoch_us(completed_at), "
            "node_id FROM executions ORDER BY completed_at"
        ).fetchall()


def test_importing_a_csv_file_is_idempotent(
    run: Run, served_api_node: ApiNode, write: Write
) -> None:
    file = write("old cron.csv", HEAD + GOOD + NEXT)
    first = run("import", "history", file)
    assert first.exit_code == 0
    assert "end -> completed_at" in first.stderr
    assert "2 imported" in first.stderr
    assert [row[2] for row in rows(served_api_node)] == ["success", "failed"]
    assert rows(served_api_node)[0][5] == "import:old-cron"
    again = run("import", "history", file)
    assert again.exit_code == 0
    assert "0 imported, 2 already imported" in again.stderr
    assert len(rows(served_api_node)) == 2


def test_reimporting_a_longer_file_adds_only_new_rows(
    run: Run, served_api_node: ApiNode, write: Write
) -> None:
    import_report(run, write("a.csv", HEAD + GOOD))
    report = import_report(run, write("a.csv", HEAD + NEXT + GOOD))
    assert (report["imported"], report["duplicates"]) == (1, 1)


def test_two_runs_that_start_in_the_same_second_are_distinct(
    run: Run, served_api_node: ApiNode, write: Write
) -> None:
    twin = GOOD.replace("09:00:05", "09:00:09").replace("success", "failed")
    without = write("a.csv", HEAD + GOOD + twin)
    assert import_report(run, without)["imported"] == 2
    assert import_report(run, without)["duplicates"] == 2
    named = HEAD.replace("job", "run_id,job") + f"1,{GOOD}2,{twin}3,{twin}"
    report = import_report(run, write("a.csv", named))  # identified by their end times
    assert (report["imported"], report["duplicates"]) == (0, 3)
    next_day = write("b.csv", named.replace("01-31", "02-01"))
    assert import_report(run, next_day)["imported"] == 3
    assert import_report(run, next_day)["duplicates"] == 3
    assert [row[2] for row in rows(served_api_node)].count("failed") == 3


def test_a_fire_time_is_imported_once_even_if_the_end_time_differs(
    run: Run, served_api_node: ApiNode, write: Write
) -> None:
    head = HEAD.replace("job", "due,job")
    import_report(run, write("a.csv", f"{head}2026-01-31T09:00:00Z,{GOOD}"))
    later = GOOD.replace("09:00:05", "11:00:05")
    assert (
        import_report(run, write("a.csv", f"{head}2026-01-31T09:00:00Z,{later}"))["duplicates"] == 1
    )


def test_parquet_json_lines_and_csv_import_the_same_run(
    run: Run, served_api_node: ApiNode, write: Write
) -> None:
    start, end = datetime(2026, 1, 31, 9, tzinfo=UTC), datetime(2026, 1, 31, 9, 0, 5, tzinfo=UTC)
    table = pa.table({"job": ["orders"], "start": [start], "end": [end], "status": ["success"]})
    sink = io.BytesIO()
    pq.write_table(table, sink)
    line = {"job": "orders", "start": 1769850000, "end": 1769850005000, "status": "ok"}
    for name, data in (
        ("a.csv", HEAD + GOOD),
        ("b.parquet", sink.getvalue()),
        ("c.jsonl", json.dumps(line) + "\n"),
    ):
        report = import_report(run, write(name, data))
        assert (report["imported"], report["refused"]) == (int(name == "a.csv"), 0), name
    assert [row[5] for row in rows(served_api_node)] == ["import:a"]


def test_options_set_columns_job_namespace_label_and_time_zone(
    run: Run, served_api_node: ApiNode, write: Write
) -> None:
    file = write("x.csv", "von;bis;wie\n2026-07-01 09:00:00;2026-07-01 09:00:07;ok\n")
    options = ["--map", "von=started_at", "--map", "bis=completed_at", "--map", "wie=status"]
    options += ["--job", "abgleich", "-n", "shop", "--label", "alt", "--timezone", "Europe/Berlin"]
    assert import_report(run, file, *options)["imported"] == 1
    ((name, namespace, _, started, _, node),) = rows(served_api_node)
    assert (name, namespace, node) == ("abgleich", "shop", "import:alt")
    assert started == 1_782_889_200_000_000  # 07:00 UTC


def test_a_dry_run_writes_nothing(run: Run, served_api_node: ApiNode, write: Write) -> None:
    result = run("import", "history", write("a.csv", HEAD + GOOD + NEXT), "--dry-run")
    assert "2 would be imported" in result.stderr
    assert rows(served_api_node) == []


def test_a_file_larger_than_one_batch_is_fully_imported(
    run: Run, served_api_node: ApiNode, write: Write
) -> None:
    lines = "".join(
        f"orders,{1769850000 + n * 60},{1769850000 + n * 60 + 5},ok\n" for n in range(4_500)
    )
    report = import_report(run, write("many.csv", HEAD + lines + "orders,x,y,z\n"))
    assert (report["imported"], report["refused"], report["lines"]) == (4_500, 1, 4_501)
    assert {error["line"] for error in report["refusals"]} == {4_502}
    assert len(rows(served_api_node)) == 4_500


def test_standard_input_is_read_when_the_format_is_given(
    run: Run, served_api_node: ApiNode
) -> None:
    result = run("import", "history", "-", "--format", "csv", stdin=HEAD + GOOD)
    assert result.exit_code == 0, result.output
    assert len(rows(served_api_node)) == 1


@pytest.mark.parametrize(
    ("bad", "line", "word"),
    [
        ("orders,2026-01-31T10:00:00Z\n", 3, "2 cells"),
        ("orders,2026-01-31T10:00:00Z,2026-01-31T10:00:01Z,ok,more\n", 3, "5 cells"),
        ("orders,2026-01-31T10:00:00Z,tomorrow,ok\n", 3, "not a time"),
        ("orders,2026-01-31T10:00:00Z,2026-01-31T09:59:59Z,ok\n", 3, "after the end"),
        ("orders,2026-01-31T10:00:00Z,2199-01-31T10:00:00Z,ok\n", 3, "future"),
        ("orders,2026-01-31T10:00:00Z,2026-01-31T10:00:01Z,running\n", 3, "has not finished"),
        ("orders,2026-01-31T10:00:00Z,,ok\n", 3, "contains no time"),
        (",2026-01-31T10:00:00Z,2026-01-31T10:00:01Z,ok\n", 3, "is missing"),
        ("a/b/c,2026-01-31T10:00:00Z,2026-01-31T10:00:01Z,ok\n", 3, "not a name"),
        (f"{'x' * 200},2026-01-31T10:00:00Z,2026-01-31T10:00:01Z,ok\n", 3, "not a name"),
        ("orders,12,2026-01-31T10:00:01Z,ok\n", 3, "since 1970"),
        ('"or\nders",2026-01-31T10:00:00Z,2026-01-31T10:00:01Z,ok\n', 3, "not a name"),
        ("\n\norders,x,2026-01-31T10:00:01Z,ok\n", 5, "not a time"),
        ("orders,1899-01-01,1900-01-01,ok\n", 3, "1970"),
    ],
)
def test_an_invalid_row_is_reported_by_line_and_the_rest_imported(
    run: Run, served_api_node: ApiNode, write: Write, bad: str, line: int, word: str
) -> None:
    file = write("a.csv", HEAD + GOOD + bad + NEXT)
    result = run("import", "history", file)
    assert result.exit_code == 1
    assert result.stdout.split()[0] == str(line)
    assert word in result.stdout
    assert "2 imported, 0 already imported, 1 refused, of 3 rows" in result.stderr
    assert len(rows(served_api_node)) == 2


@pytest.mark.parametrize(
    ("name", "data", "word"),
    [
        ("a.csv", "", "is empty"),
        ("a.csv", "job,job,end,status\n", "more than once"),
        ("a.csv", "job,status\nx,ok\n", "end time"),
        ("a.csv", "colour\nred\n", "contains the job name"),
        ("a.parquet", b"PAR1 not really", "not Parquet"),
        ("a.parquet", b"", "not Parquet"),
        ("a.jsonl", "", "is empty"),
        ("a.jsonl", "[1, 2]\n", "one JSON object per line"),
        ("a.csv", (HEAD + GOOD).encode() + b"K\xf6ln", "--encoding"),
        ("a.doc", b"a", "cannot detect the format"),
        ("a.csv.gz", gzip.compress(b"a", mtime=0), "unpack an archive first"),
    ],
)
def test_an_invalid_file_is_rejected(
    run: Run, served_api_node: ApiNode, write: Write, name: str, data: str | bytes, word: str
) -> None:
    result = run("import", "history", write(name, data))
    assert result.exit_code == 2
    assert word in result.stderr
    assert rows(served_api_node) == []


@pytest.mark.parametrize(
    ("options", "word"),
    [
        (["--map", "end"], "COLUMN=FIELD"),
        (["--map", "nope=status"], "no column"),
        (["--map", "end=when"], "no field"),
        (["--timezone", "Mars"], "not a known time zone"),
        (["--format", "excel"], "not a supported format"),
    ],
)
def test_invalid_options_are_usage_errors(
    run: Run, served_api_node: ApiNode, write: Write, options: list[str], word: str
) -> None:
    result = run("import", "history", write("a.csv", HEAD + GOOD), *options)
    assert result.exit_code == 2
    assert word in result.stderr


def test_a_missing_file_and_an_invalid_label_fail(run: Run, write: Write) -> None:
    assert run("import", "history", "/nowhere/a.csv").exit_code == 2
    result = run("import", "history", write("a.csv", HEAD + GOOD), "--label", "a b")
    assert result.exit_code == 1
    assert "label" in result.stderr


@pytest.mark.parametrize(
    "bad", ["{", "7", '"x"', "[]", '{"job": {"a": 1}, "end": [], "status": 1}']
)
def test_an_invalid_json_line_is_reported_by_line_number(
    run: Run, served_api_node: ApiNode, write: Write, bad: str
) -> None:
    good = json.dumps({"job": "a", "end": 1769850000, "status": "ok"})
    report = import_report(run, write("a.jsonl", f"{good}\n{bad}\n\n"))
    assert (report["imported"], report["refused"]) == (1, 1)
    assert {error["line"] for error in report["refusals"]} == {2}


def test_a_corrupt_parquet_file_is_reported_as_damaged(
    run: Run, served_api_node: ApiNode, write: Write
) -> None:
    sink = io.BytesIO()
    table = pa.table(
        {"job": ["a"] * 9, "end": list(range(1769850000, 1769850009)), "status": ["ok"] * 9}
    )
    pq.write_table(table, sink, compression="gzip")
    data = bytearray(sink.getvalue())
    data[10:60] = b"\x00" * 50
    report = import_report(run, write("a.parquet", bytes(data)))
    assert report["imported"] == 0
    assert report["refused"] == 1
    assert "corrupt" in report["refusals"][0]["reason"]


def test_extreme_duration_refuses_only_its_own_line(run: Run, write: Write) -> None:
    text = (
        "Start,Duration (min),Status\n2026-01-31 10:00,9999999999,ok\n9999-12-31 23:59,90,ok\n"
        "9999-12-31 22:00,90,ok\n2026-01-31 10:00,90,ok\n"
    )
    report = import_report(run, write("long.csv", text), "--job", "orders")
    assert report["imported"] == 1
    assert sorted(refusal["line"] for refusal in report["refusals"]) == [2, 3, 4]
