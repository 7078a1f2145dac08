"""Tests for reading rows from files written by programs, users and spreadsheets."""

from __future__ import annotations

import io
import json
from typing import Any
from zoneinfo import ZoneInfo

import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from hypothesis import given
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
    errors = [(line.number, line.fault.reason) for line in sheet(text).lines() if line.fault]
    assert [number for number, _ in errors] == [2, 5]
    assert "has 5 cells" in errors[0][1]
    assert "spans 2 lines" in errors[1][1]


@pytest.mark.parametrize(
    ("form", "first", "last"),
    [("csv", "job\n", "Köln\n"), ("jsonl", '{"job": "a"}\n', '{"job": "Köln"}\n')],
)
def test_undecodable_file_is_rejected_before_any_row_is_read(
    form: str, first: str, last: str
) -> None:
    data = (first * 5000 + last).encode("cp1252")
    with pytest.raises(InvalidDocument, match=r"file:5001: is not UTF-8 text .*--encoding"):
        sheet(data, form)
    assert list(sheet(data, form, "cp1252").lines())[-1].values == {"job": "Köln"}


def test_data_row_containing_column_names_is_not_the_header() -> None:
    read = sheet("von,bis,wie,art\n1793714706,1793714707,ok,x\n1793714708,1793714709,job,state\n")
    assert read.columns == ["von", "bis", "wie", "art"]
    assert len(list(read.lines())) == 2


def test_overlong_line_is_rejected() -> None:
    with pytest.raises(InvalidDocument, match="file:1: is longer than"):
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
    with pytest.raises(InvalidDocument, match="limit of 2,000 columns"):
        sheet(",".join(map(str, range(100_000))) + "\n")


def periods(text: str, zone: str = "UTC") -> list[str]:
    """Return each row's start and end in UTC, or its first error."""
    read = sheet(text)
    plan = make_plan(read.columns, {}, job="x", sample=read.sample())
    # The console passes the guessed columns back as the user's choice.
    chosen = dict.fromkeys(read.columns, "-") | {name: to for to, name in plan.columns.items()}
    assert make_plan(read.columns, chosen, job="x", sample=read.sample()).columns == plan.columns
    reading = settled(read.sample(), plan, Reading(zone=ZoneInfo(zone)))
    results = []
    for values in read.sample():
        try:
            run = to_document(values, plan, reading)
            results.append(f"{run['started_at'][5:16]} {run['completed_at'][5:16]}")
        except InvalidDocument as error:
            results.append(str(error.problems[0]))
    return results


@pytest.mark.parametrize(
    ("title", "value"),
    [
        ("Duration (min)", "90"),
        ("Duration in minutes", "90"),
        ("runtimeMins", "90"),
        ("Elapsed Time [h]", "1.5"),
        ("Run time (seconds)", "5400"),
        ("Duration (milliseconds)", "5400000"),
        ("Duration (µs)", "5400000000"),
        ("Duration (hh:mm:ss)", "01:30:00"),
    ],
)
def test_unit_of_a_duration_is_read_from_the_column_title(title: str, value: str) -> None:
    text = f"Start,{title},Status\n2026-12-01 10:00,{value},ok"
    assert periods(text) == ["12-01T10:00 12-01T11:30"]


@pytest.mark.parametrize(
    ("titles", "row"),
    [
        ("Date,Start Time,End Time", "2026-12-01,23:50:00,00:10:00"),
        ("Run Date,Start,End", "01.12.26,11:50 PM,12:10 AM"),
        ("Date,Start,End", "2026-12-01 00:00:00,23:50,0:10"),
        ("Date,Start,End", "2026-12-02,00:50+01:00,01:10+01:00"),
        ("Start Date,Start Time,End Date,End Time", "2026-12-01,23:50,2026-12-02,00:10"),
        ("Start Date,Start,End Date,End", "2026-12-01,23:50,,00:10"),
        ("End Date,Start Time,End Time", "2026-12-02,23:50,00:10"),
        ("Date,Time,Duration (min)", "20261201,23:50,20"),
        ("Start Date,Time,Duration", "1 Dec 2026,23:50,20m"),
        ("Date,End Time,Duration", "2026-12-02,00:10,20m"),
        ("Date,started_at,start_time,end", "2020-01-01,2026-12-01 23:50,9:00,2026-12-02 00:10"),
    ],
)
def test_date_and_time_may_be_in_separate_columns(titles: str, row: str) -> None:
    assert periods(f"{titles},Status\n{row},ok") == ["12-01T23:50 12-02T00:10"]


def test_scheduled_time_may_have_its_own_date_column() -> None:
    titles = "Scheduled Date,Scheduled Time,Date,Start,End,Status"
    (run,) = documents(sheet(f"{titles}\n2026-12-01,2:00,2026-12-03,9:00,9:05,ok"))
    assert run["scheduled_time"] == "2026-12-01T02:00:00+00:00"
    assert run["started_at"] == "2026-12-03T09:00:00+00:00"


def test_time_column_is_not_the_start_if_the_file_has_an_end() -> None:
    text = "Start,End,Time,Status\n2026-12-01 00:00,2026-12-01 00:05,00:05:00,ok"
    assert periods(text) == ["12-01T00:00 12-01T00:05"]


def test_date_column_shows_the_order_of_day_and_month() -> None:
    text = "Date,Start,End,Status\n,9:00,9:05,ok\n03/04/2026,9:00,9:05,ok\n13/04/2026,9:00,9:05,ok"
    missing, *runs = periods(text)
    assert "Start: '9:00' is a time of day without a date" in missing
    assert runs == ["04-03T09:00 04-03T09:05", "04-13T09:00 04-13T09:05"]


@pytest.mark.parametrize(
    ("titles", "row", "error"),
    [
        ("Tag,Start,End", "2026-12-01,9:00,9:05", "map the column with its date to started_date"),
        (
            "Date,Start,End",
            "2026-11-30T23:00Z,9:00,9:05",
            "Date: '2026-11-30T23:00Z' is not a date",
        ),
        ("Date,Start,End", "03/04/2026,9:00,9:05", "Date: '03/04/2026' may be 3 Apr or 4 Mar"),
        ("Date,Start,End", "9999-12-31,23:50,0:10", "outside the supported range"),
    ],
)
def test_unusable_date_column_is_reported(titles: str, row: str, error: str) -> None:
    assert error in periods(f"{titles},Status\n{row},ok")[0]


@pytest.mark.parametrize(
    "text",
    [
        "start,end,status\n2026-10-25 02:50,2026-10-25 02:10,ok",
        "date,start,end,status\n2026-10-25,02:50,02:10,ok",
    ],
)
def test_run_may_span_the_end_of_daylight_saving_time(text: str) -> None:
    assert periods(text, "Europe/Berlin") == ["10-25T00:50 10-25T01:10"]
    (error,) = periods(text)
    assert "daylight saving time" in error
    assert "--timezone" in error


@pytest.mark.parametrize(
    ("row", "period"),
    [
        ("02:55,02:05,02:15", "10-25T01:05 10-25T01:15"),
        ("02:30,02:29:59,02:40", "10-25T00:29 10-25T00:40"),  # the clocks differ by a second
    ],
)
def test_run_may_start_after_the_clocks_were_set_back(row: str, period: str) -> None:
    text = f"date,scheduled,start,end,status\n2026-10-25,{row},ok"
    assert periods(text, "Europe/Berlin") == [period]


def test_end_on_the_next_day_may_be_in_the_hour_that_the_start_day_skipped() -> None:
    text = "date,start,end,status\n2026-03-29,23:50,02:30,ok"
    assert periods(text, "Europe/Berlin") == ["03-29T21:50 03-30T00:30"]
