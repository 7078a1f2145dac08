"""Tests for reading rows from files written by programs, users and spreadsheets."""

from __future__ import annotations

import io
import json
from typing import Any

import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from app.client.columns import make_plan
from app.client.past_runs import Reading, settled, to_document
from app.client.sheets import Sheet
from engine.core.errors import InvalidDocument

HEADING = "job,start,end,status"
ROW = "a,2026-11-03 02:00,2026-11-03 02:04,failed"


def sheet(data: str | bytes, form: str = "csv", encoding: str = "") -> Sheet:
    return Sheet(io.BytesIO(data.encode() if isinstance(data, str) else data), form, encoding)


def documents(read: Sheet, **said: str) -> list[Any]:
    """Return each row's import document, or its first error."""
    plan = make_plan(read.columns, said, job="x", sample=read.sample())
    reading = settled((line.values for line in read.lines()), plan, Reading())
    results: list[Any] = []
    for line in read.lines():
        try:
            results.append(line.fault or to_document(line.values, plan, reading))
        except InvalidDocument as error:
            results.append(error.problems[0])
    return results


@pytest.mark.parametrize(
    "text",
    [
        f"{HEADING}\n{ROW}\n",
        f"{HEADING}\r{ROW}\r",
        f"\ufeff{HEADING}\r\n{ROW}",
        f"Runs of last month\n\n{HEADING}\n{ROW}\n",
        f"Runs, all, of last, month, and more\n{HEADING}\n{ROW}\n",
        f"{HEADING},,\n{ROW},,\n,,,,,\n\n",
        f"{HEADING}\n{ROW}\n".replace(",", ";"),
        f"{HEADING}\n{ROW}\n".replace(",", "\t"),
        f"sep=|\n{HEADING}\n{ROW}\n".replace(",", "|"),
        f'"{HEADING}"\n"""a"",{ROW[2:]}"\n',
        f'{HEADING}\n"""a"",{ROW[2:]}"\n',
    ],
)
@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
def test_same_row_is_read_from_every_csv_dialect(text: str, encoding: str) -> None:
    (line,) = sheet(text.encode(encoding)).lines()
    assert list(line.values.values()) == ROW.split(",")


def test_malformed_rows_are_reported_with_their_line() -> None:
    text = f'{HEADING}\n{ROW},more\n{ROW}\nKöln,1,2,ok\n"a,b,c\nd'
    lines = list(sheet(text.encode("cp1252")).lines())
    errors = [(line.number, line.fault.reason) for line in lines if line.fault]
    assert [number for number, _ in errors] == [2, 4, 5]
    assert "has 5 cells" in errors[0][1]
    assert "'Köln'" in errors[1][1]
    assert "spans 2 lines" in errors[2][1]
    assert list(sheet(text.encode("cp1252"), encoding="cp1252").lines())[2].values["job"] == "Köln"


def test_data_row_containing_column_names_is_not_the_header() -> None:
    read = sheet("von,bis,wie,art\n1793714706,1793714707,ok,x\n1793714708,1793714709,job,state\n")
    assert read.columns == ["von", "bis", "wie", "art"]
    assert len(list(read.lines())) == 2


def test_overlong_line_is_rejected() -> None:
    with pytest.raises(InvalidDocument, match="a line is longer than"):
        sheet(b"x" * (5 << 20))


RUN = {"name": "CI", "conclusion": "failure", "startedAt": "2026-11-03T02:00:00Z"}
DONE = RUN | {"status": "completed", "updatedAt": "2026-11-03T02:04:00Z", "steps": [{"a": 1}]}


@pytest.mark.parametrize(
    "text",
    [
        json.dumps(DONE),
        json.dumps([DONE]),
        json.dumps([DONE], indent=2),
        json.dumps({"total_count": 1, "workflow_runs": [DONE]}),
        json.dumps(DONE, indent=1),
    ],
)
def test_same_run_is_read_from_every_json_layout(text: str) -> None:
    (run,) = documents(sheet(text, "json"))
    assert (run["job_name"], run["status"]) == ("CI", "failed")
    assert run["completed_at"] == "2026-11-03T02:04:00+00:00"


EXPORTS: list[tuple[str, Any, dict[str, Any]]] = [
    (
        "jenkins",
        {
            "builds": [
                {"number": 2, "result": "UNSTABLE", "timestamp": 1793714706000, "duration": 4000}
            ]
        },
        {"status": "failed", "completed_at": "2026-11-03T14:05:10+00:00"},
    ),
    (
        "cronicle",
        {
            "code": 0,
            "rows": [
                {"event_title": "e", "code": 1, "time_start": 1793714706.5, "time_end": 1793714707}
            ],
        },
        {"status": "failed", "job_name": "e"},
    ),
    (
        "dkron",
        [
            {
                "job_name": "d",
                "started_at": "2026-11-03T02:00:00Z",
                "finished_at": "2026-11-03T02:01:00Z",
                "success": False,
            }
        ],
        {"status": "failed"},
    ),
    (
        "kubernetes",
        {
            "items": [
                {
                    "metadata": {"name": "b-1", "ownerReferences": [{"name": "b"}]},
                    "status": {
                        "startTime": "2026-11-03T02:00:00Z",
                        "conditions": [
                            {"type": "FailureTarget", "lastTransitionTime": "2026-11-03T02:05:00Z"},
                            {"type": "Failed", "lastTransitionTime": "2026-11-03T02:05:01Z"},
                        ],
                    },
                }
            ]
        },
        {"status": "failed", "job_name": "b", "completed_at": "2026-11-03T02:05:01+00:00"},
    ),
    (
        "rundeck",
        {
            "paging": {"count": 1},
            "executions": [
                {
                    "status": "timedout",
                    "job": {"name": "r"},
                    "date-ended": {"date": "2026-11-03T02:01:00Z"},
                }
            ],
        },
        {"status": "failed", "job_name": "r"},
    ),
]


@pytest.mark.parametrize(
    ("export", "expected"), [case[1:] for case in EXPORTS], ids=[case[0] for case in EXPORTS]
)
def test_status_is_read_from_other_schedulers_exports(
    export: Any, expected: dict[str, Any]
) -> None:
    (run,) = documents(sheet(json.dumps(export), "json"))
    assert run | expected == run


@pytest.mark.parametrize(
    ("text", "statuses"),
    [
        ("job,end,status,conclusion\na,1793714706,completed,failure\n", ["failed"]),
        (
            "job,end,status,exit_code\na,1793714706,completed,3\nb,1793714706,completed,0\n",
            ["failed", "success"],
        ),
        ("job,end,code\na,1793714706,0\na,1793714707,3\n", ["success", "failed"]),
        ("job,end,code\na,1793714706,204\na,1793714707,503\n", ["success", "failed"]),
        ("JobName|End|State|ExitCode|\na|2026-11-03T02:00:00|COMPLETED|0:9|\n", ["failed"]),
        ("job,end,success\na,1793714706,1\na,1793714707,0\n", ["success", "failed"]),
    ],
)
def test_outcome_column_takes_precedence_over_completion(text: str, statuses: list[str]) -> None:
    assert [run["status"] for run in documents(sheet(text))] == statuses


def test_comment_in_json_lines_does_not_affect_other_lines() -> None:
    first, second = documents(sheet(f"// exported runs\n{json.dumps(DONE)}\n", "jsonl"))
    assert "is not JSON" in first.reason
    assert second["status"] == "failed"


@pytest.mark.parametrize(
    ("text", "form", "why"),
    [
        ("\n", "csv", "is empty"),
        ("// runs", "jsonl", "is not JSON"),
        ("runs", "json", "is not a JSON object"),
    ],
)
def test_file_without_rows_is_rejected_with_the_reason(text: str, form: str, why: str) -> None:
    with pytest.raises(InvalidDocument, match=why):
        sheet(text, form)


def test_one_unambiguous_date_sets_the_order_for_the_file() -> None:
    text = "job,end,status\na,03/04/2026,ok\na,13/04/2026,ok\n"
    assert [run["completed_at"][:10] for run in documents(sheet(text))] == [
        "2026-04-03",
        "2026-04-13",
    ]


def test_mixed_date_orders_leave_ambiguous_dates_unresolved() -> None:
    text = "job,end,status\na,13/04/2026,ok\na,03/04/2026,ok\na,04/14/2026,ok\n"
    first, second, third = documents(sheet(text))
    assert (first["completed_at"][:10], third["completed_at"][:10]) == ("2026-04-13", "2026-04-14")
    assert "may be 3 Apr or 4 Mar" in second.reason


@pytest.mark.parametrize(
    "page", ["<!DOCTYPE html>\n<p>Log in", "<html><table>", "<?xml version='1'?>"]
)
def test_web_page_is_rejected_as_such(page: str) -> None:
    with pytest.raises(InvalidDocument, match="web page"):
        sheet(page)


def test_binary_parquet_columns_are_read_as_text() -> None:
    table = pa.table({"job": [b"a"], "end": [b"2026-11-03T02:00:00Z"], "status": [b"FAILED"]})
    file = io.BytesIO()
    pq.write_table(table, file)
    # the content decides the format, not the name
    (run,) = documents(sheet(file.getvalue(), "csv"))
    assert run["job_name"] == "a"
    assert run["status"] == "failed"


@settings(derandomize=True, max_examples=150, deadline=None)
@given(
    st.text(st.sampled_from('job,end;status\n\r\t"|=é 1'), max_size=60),
    st.sampled_from(["csv", "json"]),
)
def test_arbitrary_text_is_parsed_or_rejected_without_crashing(text: str, form: str) -> None:
    try:
        for line in sheet(text, form).lines():
            assert line.number >= 1
    except InvalidDocument:
        return


def test_a_table_that_is_too_wide_is_refused_at_once() -> None:
    with pytest.raises(InvalidDocument, match="has 100000 columns, more than"):
        sheet(",".join(map(str, range(100_000))) + "\n")
