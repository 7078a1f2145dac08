"""Tests for importing past runs: column detection, value parsing and errors."""

from __future__ import annotations

from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from typing import Any
from zoneinfo import ZoneInfo

import pandas as pd
import pytest

from app.client.columns import Plan, make_plan
from app.client.outcomes import status_of
from app.client.past_runs import Reading, own_words, to_document, zone_note, zone_of
from engine.core.errors import InvalidDocument

START = "2026-01-31T09:00:00+00:00"


def plan(**columns: str) -> Plan:
    return Plan(columns, (), ())


FULL = plan(job_name="job", started_at="start", completed_at="end", status="state")


def document(values: dict[str, Any], how: Plan = FULL, **reading: Any) -> dict[str, Any]:
    row = {"job": "a", "start": START, "end": "2026-01-31T09:00:05Z", "state": "success"}
    return to_document(row | values, how, Reading(**reading))


def invalid_fields(values: dict[str, Any], how: Plan = FULL, **reading: Any) -> list[str]:
    with pytest.raises(InvalidDocument) as caught:
        document(values, how, **reading)
    return [problem.field for problem in caught.value.problems]


@pytest.mark.parametrize(
    ("columns", "expected"),
    [
        (
            ["dag_id", "logical_date", "start_date", "end_date", "state", "try_number"],
            {
                "job_name": "dag_id",
                "scheduled_time": "logical_date",
                "started_at": "start_date",
                "completed_at": "end_date",
                "status": "state",
                "attempts": "try_number",
            },
        ),
        (
            ["Name", "Start Time", "Duration (s)", "Exit Code"],
            {
                "job_name": "Name",
                "started_at": "Start Time",
                "duration_s": "Duration (s)",
                "exit_code": "Exit Code",
            },
        ),
        (
            ["job_name", "job_id", "started_at", "completed_at", "duration_ms", "status"],
            {
                "job_name": "job_name",
                "started_at": "started_at",
                "completed_at": "completed_at",
                "duration_ms": "duration_ms",
                "status": "status",
            },
        ),
    ],
)
def test_columns_are_guessed_by_their_names(columns: list[str], expected: dict[str, str]) -> None:
    assert make_plan(columns, {}).columns == expected


def test_unused_columns_and_assumptions_are_reported() -> None:
    result = make_plan(["job", "job_id", "start", "duration", "status", "colour"], {})
    assert result.unused == ("job_id", "colour")
    assert any("seconds" in note for note in result.notes)
    assert any("job_id" in note for note in result.notes)


def test_explicit_mapping_overrides_the_guess() -> None:
    mapping = {"when": "completed_at", "status": "-", "verdict": "status"}
    result = make_plan(["job", "when", "status", "verdict"], mapping)
    assert result.columns == {"job_name": "job", "completed_at": "when", "status": "verdict"}


@pytest.mark.parametrize(
    ("columns", "said", "field"),
    [
        (["job", "end", "status"], {"nope": "status"}, "map"),
        (["job", "end", "status"], {"end": "finish"}, "map"),
        (["a", "b", "c"], {"a": "status", "b": "status"}, "map"),
        (["end", "status"], {}, "job_name"),
        (["job", "status"], {}, "completed_at"),
        (["job", "end"], {}, "status"),
    ],
)
def test_invalid_plan_is_rejected_before_a_row_is_read(
    columns: list[str], said: dict[str, str], field: str
) -> None:
    with pytest.raises(InvalidDocument) as caught:
        make_plan(columns, said)
    assert [problem.field for problem in caught.value.problems] == [field]


@pytest.mark.parametrize(
    "value",
    [
        "2026-01-31T09:00:00Z",
        "2026-01-31 09:00:00",
        "2026-01-31 09:00:00 UTC",
        "2026-01-31T10:00:00+01:00",
        "1769850000",
        1769850000,
        1769850000.0,
        "1769850000000",
        1769850000000,
        1769850000000000,
        Decimal("1769850000"),
        datetime(2026, 1, 31, 9, tzinfo=UTC),
        datetime(2026, 1, 31, 9),  # noqa: DTZ001  # times in a file may have no zone
        pd.Timestamp("2026-01-31T09:00:00Z"),
    ],
)
def test_time_is_parsed_from_many_formats(value: Any) -> None:
    assert document({"start": value})["started_at"] == START


def test_date_means_midnight_in_the_zone() -> None:
    read = document({"start": date(2026, 1, 31)}, zone=ZoneInfo("Europe/Berlin"))
    assert read["started_at"] == "2026-01-30T23:00:00+00:00"


@pytest.mark.parametrize(
    "value",
    ["yesterday", "31.13.2026", "20261331", 5, -1, "1e40", True, "2026-02-30", [1], 10**20],
)
def test_invalid_time_is_reported_with_its_column(value: Any) -> None:
    assert invalid_fields({"start": value}) == ["start"]


def test_time_in_a_dst_gap_is_rejected() -> None:
    with pytest.raises(InvalidDocument, match="did not exist in Europe/Berlin"):
        document({"end": "2026-03-29 02:30:00"}, zone=ZoneInfo("Europe/Berlin"))


@pytest.mark.parametrize(
    ("field", "value", "seconds"),
    [
        ("duration_s", "90", 90),
        ("duration_s", 1.5, 1.5),
        ("duration_ms", "1500", 1.5),
        ("duration", "1m30s", 90),
        ("duration", "250 ms", 0.25),
        ("duration", "00:01:30", 90),
        ("duration", "0:00:01.5", 1.5),
        ("duration", timedelta(seconds=3), 3),
        ("duration_us", 7, 0.000007),
    ],
)
def test_missing_time_is_derived_from_the_duration(field: str, value: Any, seconds: float) -> None:
    forward = plan(job_name="job", started_at="start", status="state", **{field: "took"})
    read = document({"took": value}, forward)
    assert datetime.fromisoformat(read["completed_at"]) - datetime.fromisoformat(
        read["started_at"]
    ) == timedelta(seconds=seconds)
    back = plan(job_name="job", completed_at="end", status="state", **{field: "took"})
    assert document({"took": value}, back)["completed_at"] == "2026-01-31T09:00:05+00:00"


@pytest.mark.parametrize("value", ["-1", "long", -3.0, "1 fortnight", "1e30"])
def test_invalid_duration_is_reported(value: Any) -> None:
    mapping = plan(job_name="job", started_at="start", status="state", duration="took")
    assert invalid_fields({"took": value}, mapping) == ["took"]


@pytest.mark.parametrize(
    ("word", "status"),
    [
        ("OK", "success"),
        ("Succeeded", "success"),
        ("timed out", "failed"),
        ("CANCELED", "cancelled"),
        ("upstream_failed", "skipped"),
        (True, "success"),
    ],
)
def test_status_words_of_other_systems_are_mapped(word: Any, status: str) -> None:
    assert document({"state": word})["status"] == status


@pytest.mark.parametrize("word", ["running", "queued", "", "7"])
def test_unknown_or_unfinished_status_is_rejected(word: str) -> None:
    assert invalid_fields({"state": word}) in (["state"], ["status"])


@pytest.mark.parametrize(
    ("field", "value", "status"),
    [
        ("exit_code", "0", "success"),
        ("exit_code", 137, "failed"),
        ("status_code", "204", "success"),
        ("status_code", 500, "failed"),
    ],
)
def test_status_is_derived_from_the_exit_code(field: str, value: Any, status: str) -> None:
    mapping = plan(job_name="job", completed_at="end", **{field: "code"})
    assert document({"code": value}, mapping)["status"] == status


@pytest.mark.parametrize(
    ("row", "error"),
    [
        ({"state": "failed", "rc": "137"}, "exit status 137"),
        ({"state": "", "rc": 2.0}, "exit status 2"),
        ({"state": "", "rc": "0x1"}, "exit status 1"),
        ({"state": "", "rc": "0:9"}, "exit status 0:9"),
        ({"state": "failed", "rc": "137", "e": "out of memory"}, "out of memory"),
        ({"state": "failed", "rc": "0:0"}, None),
        ({"state": "failed", "rc": "FAILED"}, None),
        ({"state": "success", "rc": "1"}, None),
    ],
)
def test_exit_code_is_the_error_of_a_failed_run_without_one(row: Any, error: str | None) -> None:
    assert document(row, plan(**FULL.columns, error="e", exit_code="rc")).get("error") == error


def test_all_errors_in_a_row_are_reported_together() -> None:
    assert invalid_fields({"start": "x", "end": "y", "state": "z"}) == ["start", "end", "state"]


def test_unknown_time_zone_is_rejected() -> None:
    assert zone_of("Asia/Kolkata").key == "Asia/Kolkata"
    for name in ("Mars/Base", "../etc", ""):
        with pytest.raises(InvalidDocument, match="zone"):
            zone_of(name)


def test_custom_status_words_match_exactly_in_any_script() -> None:
    custom = own_words(["成功=success", "✓=success", "erfolgreich=success"])
    assert [status_of(text, custom) for text in ("成功", "失败", "✓", "✗", "Erfolgreich")] == [
        *("success", None, "success", None, "success")
    ]
    assert status_of("ｆａｉｌｅｄ", {}) == "failed"


@pytest.mark.parametrize(
    ("written", "read"),
    [("8001.0", "8001"), (8001.0, "8001"), ("2.35E+11", None), ("NULL", None), ("v2.0", "v2.0")],
)
def test_run_id_survives_spreadsheet_formatting(written: Any, read: str | None) -> None:
    assert document({"id": written}, plan(**FULL.columns, run_id="id")).get("run_id") == read


def test_job_names_are_unicode_normalized() -> None:
    assert document({"job": "Ko\u0308ln\u00a0Bonn"})["job_name"] == "Köln Bonn"


@pytest.mark.parametrize("nothing", ["NULL", "\\N", "(null)", "None", "nan"])
def test_database_null_markers_are_read_as_empty(nothing: str) -> None:
    mapping = plan(**FULL.columns, error="e", namespace="n", exit_code="rc")
    run = document({"e": nothing, "n": nothing, "state": nothing, "rc": "3"}, mapping)
    assert run["status"] == "failed"
    assert (run["error"], run.get("namespace")) == ("exit status 3", None)


def test_note_states_the_zone_assumed_for_naive_times() -> None:
    reading = Reading(zone=ZoneInfo("Europe/Berlin"))
    assert "Europe/Berlin" in zone_note([{"end": "18.12.2026 03:00"}], FULL, reading)
    assert zone_note([{"end": "2026-12-18T03:00:00Z"}, {"end": 1793714706}], FULL, reading) == ""
    assert "Europe/Berlin" in zone_note([{"end": "03:00"}], FULL, reading)


def test_counts_become_metrics_and_other_numbers_only_if_they_are_mapped() -> None:
    row = {"job": "a", "end": START, "state": "ok", "rows": "0", "pid": "7", "n": "x", "cpu_s": 1.5}
    found = make_plan([*row], {"n": "metric:orders"}, sample=[row])
    assert found.unused == ("pid",)
    assert "'pid', map each column to metric" in found.notes[0]
    run = to_document(row, found, Reading())
    assert (run["metrics"], run["cpu_ms"]) == ({"rows": 0, "orders": "x"}, 1500)


def plan_with_rows(*cells):
    sample = [{"rows": cell} for cell in cells]
    return make_plan(["job", "status", "end", "rows"], {}, sample=sample)


@pytest.mark.parametrize("cells", [("12", "#N/A", "NULL"), ("-", "-", "12"), ("NA", "#DIV/0!")])
def test_placeholders_do_not_hide_a_column_of_counts(cells):
    assert plan_with_rows(*cells).metrics == {"rows": "metric:rows"}


def test_a_column_of_counts_that_is_not_read_gets_a_reason():
    plan = plan_with_rows("NULL", "12", "93.5%", "91%")
    assert plan.unused == ("rows",)
    assert any("'93.5%'" in note and "map it to metric" in note for note in plan.notes)
