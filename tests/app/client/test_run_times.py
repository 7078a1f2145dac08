"""Tests for the times of imported runs: zones, units, ambiguous times and extreme values."""

from __future__ import annotations

import io
import random
from contextlib import suppress
from datetime import date, datetime, time, timedelta
from typing import Any
from zoneinfo import ZoneInfo

import pandas as pd
import pytest

from app.client.columns import make_plan
from app.client.past_runs import Reading, settled, to_document, zone_note
from app.client.sheets import Sheet
from engine.core.errors import InvalidDocument

ZONE_COLUMN = {"Timezone": "timezone"}
BERLIN = "Europe/Berlin"


def read(titles: str, row: str, zone: str = "UTC", mapping: dict[str, str] | None = None) -> str:
    """Return a row's scheduled time, start and end in UTC, or the error."""
    sheet = Sheet(io.BytesIO(f"{titles},Status\n{row},ok".encode()), "csv")
    sample = sheet.sample()
    try:
        plan = make_plan(sheet.columns, mapping or {}, job="x", sample=sample)
        run = to_document(sample[0], plan, Reading(zone=ZoneInfo(zone)))
    except InvalidDocument as error:
        return str(error.problems[0])
    fields = ("scheduled_time", "started_at", "completed_at")
    return " ".join(run[name][5:16] for name in fields if name in run)


@pytest.mark.parametrize(
    ("titles", "row"),
    [
        ("Start,Duration (min)", "2026-11-03 10:00,9999999999"),
        ("Start,Duration (min)", "9999-12-31 23:59,90"),
        ("Start,Duration", "2026-11-03 10:00,3600000000000"),
        ("End,Duration", "2026-11-03 10:00,3600000000000"),
    ],
)
def test_duration_that_leaves_the_range_of_dates_is_refused(titles: str, row: str) -> None:
    error = read(titles, row)
    assert error.startswith("Duration")
    assert "outside the supported range" in error


EXTREMES: list[Any] = [
    *("9999-12-31 23:59", "9999-12-31 24:00", "9999-12-31", "0001-01-02", "1.1.0001 00:00"),
    *("2026-10-25 02:30", "2026-03-29 02:30", "2026-11-03 10:00 +99", "3 ſep 2026", "24:00"),
    *("2026-11-03 10:00 America/Argentina", "America/Argentina", "a/" + "b" * 300, "UTC+99"),
    *("00:00", "23:59", "9999999999", "3600000000000", "1e999", "1e9999999", "1e" + "9" * 30),
    *("9" * 5000, "9" * 5000 + "s", "0x" + "f" * 5000, "9" * 400 + ":00", "P9999999999D", "1,234"),
    *("Asia/Tokyo", "CET", "days", "", "\0", "-1", "٣", None, True, 1e308, float("inf"), 10**30),
    *([], {}, b"\xff", date.min, date.max, time.max, timedelta.max, pd.Timedelta.max),
    datetime.max,  # noqa: DTZ901
]


@pytest.mark.parametrize(
    "titles",
    [
        "Start,Duration,Unit,Timezone,rc,attempts,http_status,run_id",
        "End,Duration (mm:ss),Status,code",
        "Scheduled,Start,End,Duration,Status",
        "Date,Scheduled,Start,End,Duration (days),Timezone,Status",
        "Due Date,Due,Start,End (UTC),Duration (h),Status",
        "End Date,Scheduled,Start,End,Duration (min),Status",
    ],
)
def test_no_value_raises_anything_but_the_documented_error(size, titles: str) -> None:
    columns = titles.split(",")
    usual = dict.fromkeys(columns, "1") | {"Status": "ok", "Unit": "min", "Timezone": ""}
    day = "" if "Date" in titles else "2026-10-25 "
    for column in columns:
        if column.endswith("Date"):
            usual[column] = "2026-10-25"
        elif column.startswith(("Start", "End", "Scheduled", "Due")):
            usual[column] = f"{day}02:30"
    plan = make_plan(columns, ZONE_COLUMN if "Timezone" in columns else {}, job="x", sample=[usual])
    chance = random.Random(1)
    changes = [{column: value} for column in columns for value in EXTREMES]
    changes += [
        {name: chance.choice(EXTREMES) for name in chance.sample(columns, 3)} for _ in range(500)
    ]
    for change in changes[:: size(quick=19, full=1)]:
        row = usual | change
        reading = Reading(zone=ZoneInfo(chance.choice(["UTC", BERLIN, "America/New_York"])))
        make_plan(columns, {}, job="x", sample=[usual, usual, row])
        zone_note([row], plan, settled([row], plan, reading))
        with suppress(InvalidDocument):
            to_document(row, plan, reading)


@pytest.mark.parametrize(
    ("titles", "row", "times"),
    [
        ("Date,Start,End,Duration (min)", "2026-10-25,01:30,02:30,120", "10-24T23:30 10-25T01:30"),
        ("Date,Start,End,Duration (min)", "2026-10-25,01:30,02:30,60", "10-24T23:30 10-25T00:30"),
        ("Date,Start,End,Duration (min)", "2026-10-25,02:30,03:10,40", "10-25T01:30 10-25T02:10"),
        ("Date,Start,End,Duration (min)", "2026-10-25,02:10,02:30,20", "10-25T00:10 10-25T00:30"),
        ("Date,Start,End,Duration (h)", "2026-11-02,10:00,12:00,26", "11-02T09:00 11-03T11:00"),
        ("Date,Start,End,Duration (h)", "2026-11-02,10:00,09:30,23.5", "11-02T09:00 11-03T08:30"),
        ("Date,Start,End,Duration (h)", "2026-10-24,10:00,12:00,27", "10-24T08:00 10-25T11:00"),
        ("End Date,Start,End,Duration (h)", "2026-11-04,10:00,12:00,50", "11-02T09:00 11-04T11:00"),
        ("Start,End,Duration", "2026-10-25 01:30,2026-10-25 02:30,2h", "10-24T23:30 10-25T01:30"),
    ],
)
def test_duration_settles_ambiguous_times(titles: str, row: str, times: str) -> None:
    assert read(titles, row, BERLIN) == times


@pytest.mark.parametrize("duration", ["5m", "26h", "soon", ""])
def test_duration_does_not_change_unambiguous_times(duration: str) -> None:
    row = f"2026-11-02 10:00,2026-11-02 12:00,{duration}"
    assert read("Start,End,Duration", row) == "11-02T10:00 11-02T12:00"


def test_duration_that_fits_no_end_date_is_refused() -> None:
    assert "does not match" in read("Date,Start,End,Duration (h)", "2026-11-02,10:00,12:00,20")


@pytest.mark.parametrize(
    ("titles", "row"),
    [
        ("Start (UTC),End (UTC)", "2026-07-02 10:00,2026-07-02 11:00"),
        ("start_time_utc,EndTimeUtc", "2026-07-02 10:00,2026-07-02 11:00"),
        ("Start [Asia/Tokyo],End (UTC-05:30)", "2026-07-02 19:00,2026-07-02 05:30"),
        ("Start (CET),End (CET)", "2026-07-02 12:00,2026-07-02 13:00"),
        ("Date (UTC),Start,End", "2026-07-02,10:00,11:00"),
        ("Date,Start (UTC),End (UTC)", "2026-07-02,10:00,11:00"),
        ("Start,End,Timezone", "2026-07-02 19:00,2026-07-02 20:00,Asia/Tokyo"),
        ("Start,End,Timezone", "2026-07-02 12:00,2026-07-02 13:00,"),
        ("Start,End,Timezone", "2026-07-02 10:00Z,2026-07-02 11:00Z,anything"),
        ("Start,End,Start (UTC),Due (UTC)", "2026-07-02 12:00,2026-07-02 13:00,x,x"),
    ],
)
def test_zone_is_read_from_a_title_or_a_column(titles: str, row: str) -> None:
    mapping = ZONE_COLUMN if "Timezone" in titles else {}
    assert read(titles, row, BERLIN, mapping) == "07-02T10:00 07-02T11:00"


def test_an_unmapped_zone_column_is_named_but_does_not_move_the_times() -> None:
    assert read("End,Timezone", "2026-07-02 10:00,Asia/Tokyo") == "07-02T10:00"
    (note,) = make_plan(["End", "Timezone", "Status"], {}, job="x").notes
    assert note.startswith("'Timezone' is not used")


def test_zone_in_the_title_of_a_mapped_column_is_used() -> None:
    assert (
        read("Fin (UTC)", "2026-07-02 10:00", BERLIN, {"Fin (UTC)": "completed_at"})
        == "07-02T10:00"
    )


def test_unusable_zone_is_refused() -> None:
    assert "--timezone" in read("End (CET)", "2026-07-02 10:00")
    assert "--timezone" in read("End (JST)", "2026-07-02 10:00", BERLIN)
    assert "Timezone: 'Mars' is not a known" in read(
        "End,Timezone", "2026-07-02 10:00,Mars", "UTC", ZONE_COLUMN
    )


def test_no_zone_is_reported_as_assumed_if_the_file_names_it() -> None:
    for row in ({"End (UTC)": "2026-07-02 10:00"}, {"End": "2026-07-02 10:00", "TZ": "UTC"}):
        plan = make_plan([*row, "Status"], {"TZ": "timezone"} if "TZ" in row else {}, job="x")
        assert zone_note([row], plan, Reading(zone=ZoneInfo(BERLIN))) == ""


@pytest.mark.parametrize(
    ("titles", "values", "field"),
    [
        ("Duration (hh:mm)", "01:30", ""),
        ("Duration (mm:ss)", "90:00.0", ""),
        ("Duration (days)", "0.0625", ""),
        ("Duration (ns)", "5400000000000", ""),
        ("Duration,Unit", "90,Minutes", ""),
        ("Duration,Unit", "5400,backup.service", ""),
        ("Duration (s),Unit", "5400,min", ""),
        ("Wall time (min)", "90", "duration"),
        ("Dauer (Min.)", "90", "duration"),
        ("Wall time [h:mm]", "1:30", "duration"),
        ("Wall time (min)", "5400", "duration_s"),
    ],
)
def test_unit_is_read_from_a_title_or_a_column(titles: str, values: str, field: str) -> None:
    mapping = {titles: field} if field else {}
    times = read(f"Start,{titles}", f"2026-11-02 10:00,{values}", "UTC", mapping)
    assert times == "11-02T10:00 11-02T11:30"


@pytest.mark.parametrize(
    ("titles", "values", "error"),
    [
        ("Duration (ticks)", "90", "the unit of 'Duration (ticks)' is not recognized"),
        ("Duration (hh:mm)", "90", "is not in the format hh:mm"),
        ("Duration (hh:mm:ss)", "01:30", "may be hours and minutes"),
        ("Duration,Duration unit", "90,ticks", "'ticks' is not a known unit"),
        ("Duration,Duration unit", "90,", "has no unit"),
    ],
)
def test_unusable_unit_is_refused(titles: str, values: str, error: str) -> None:
    assert error in read(f"Start,{titles}", f"2026-11-02 10:00,{values}")


@pytest.mark.parametrize(
    ("date_title", "row", "times"),
    [
        ("Date", "2026-11-02,23:55,00:05,00:30", "11-01T23:55 11-02T00:05 11-02T00:30"),
        ("Due Date", "2026-11-02,23:55,00:05,00:30", "11-02T23:55 11-03T00:05 11-03T00:30"),
        ("End Date", "2026-11-02,23:25,23:30,00:30", "11-01T23:25 11-01T23:30 11-02T00:30"),
        ("Date", "2026-11-02,00:00,23:59:59,00:30", "11-03T00:00 11-02T23:59 11-03T00:30"),
        ("Date", "2026-11-02,02:00,15:00,15:30", "11-02T02:00 11-02T15:00 11-02T15:30"),
        ("Date", "2026-11-02,23:00,23:00,24:00", "11-02T23:00 11-02T23:00 11-03T00:00"),
    ],
)
def test_midnight_may_pass_between_any_two_times(date_title: str, row: str, times: str) -> None:
    assert read(f"{date_title},Scheduled,Start,End", row) == times


def test_only_midnight_may_have_the_hour_24() -> None:
    assert read("End", "2026-11-02T24:00:00Z") == "11-03T00:00"
    assert "is not a time" in read("End", "2026-11-02 24:01")


def test_header_row_with_zones_is_found_below_a_title() -> None:
    titles = "Runs of July,,\nStart (UTC),End (UTC)"
    assert read(titles, "2026-07-02 10:00,2026-07-02 11:00") == "07-02T10:00 07-02T11:00"


def notes(titles: str, row: str, zone: str = "UTC", mapping: dict[str, str] | None = None) -> str:
    """Return what the import reports about its reading of a row."""
    values = dict(zip(titles.split(","), row.split(","), strict=True))
    plan = make_plan([*values, "rc"], mapping or {}, job="x", sample=[values])
    return "\n".join([*plan.notes, zone_note([values], plan, Reading(zone=ZoneInfo(zone)))])


START, END = "2026-07-02 02:00", "2026-07-02 02:10"


@pytest.mark.parametrize(
    ("titles", "row", "unused_field"),
    [
        ("Start (Asia/Tokyo),End", f"{START},{END}", ""),
        ("Start (Asia/Tokyo),End,Duration (min)", f"{START},{END},10", "started_at"),
        ("End (Asia/Tokyo),Start,Duration (min)", f"{END},{START},10", "completed_at"),
        ("Scheduled (Asia/Tokyo),Start,End", f"{START},{START},{END}", "scheduled_time"),
        ("Start (JST),End,Duration (min)", f"{START},{END},10", "started_at"),
        ("Start (UTC+9),End,Duration (min)", f"{START},{END},10", "started_at"),
    ],
)
def test_zone_in_only_one_title_is_reported(titles: str, row: str, unused_field: str) -> None:
    title = titles.partition(",")[0]
    report = notes(titles, row)
    assert f"read as UTC, but {title!r} names another zone" in report
    assert (f"{title!r} is not used" in report) == bool(unused_field)
    assert not unused_field or f"map it to {unused_field}" in report
    assert "another zone" not in notes(titles, row, "Asia/Tokyo")
    assert read(titles, row, "Asia/Tokyo") == "07-01T17:00 07-01T17:10"


@pytest.mark.parametrize(
    ("titles", "row"),
    [
        ("Start (UTC),End", f"{START},{END}"),
        ("Start (Asia/Tokyo),End", f"{START},{END}Z"),
        ("Start,End,Start (Asia/Tokyo)", f"{START},{END},{START}"),
    ],
)
def test_zones_that_do_not_conflict_are_not_reported(titles: str, row: str) -> None:
    assert "Start" not in notes(titles, row)


@pytest.mark.parametrize(
    "title",
    ["End (UTC\N{MINUS SIGN}05:00)", "End GMT\N{EN DASH}5", "End UTC -5", "End America/Lima"],
)
def test_other_spellings_of_a_zone_are_understood(title: str) -> None:
    assert read(title, END) == read(title, END, BERLIN, {title: "completed_at"}) == "07-02T07:10"


@pytest.mark.parametrize("name", ["EST", "(Eastern)", "(Eastern Time)", "Time (GMT-5 New York)"])
@pytest.mark.parametrize("is_mapped", [False, True])
def test_inexact_zone_needs_the_timezone_option(name: str, is_mapped: bool) -> None:
    title = f"End {name}"
    mapping = {title: "completed_at"} if is_mapped else {}
    error = read(title, END, "UTC", mapping)
    assert error.startswith(title)
    assert "--timezone" in error
    assert read(title, END, "America/New_York", mapping) == "07-02T06:10"
    assert f"{title!r} is read as America/New_York" in notes(
        title, END, "America/New_York", mapping
    )
    assert read(title, f"{END}Z", "UTC", mapping) == "07-02T02:10"


@pytest.mark.parametrize(
    "title", ["End (Berlin time)", "End (local)", "end_est", "End (UTC time)", "UTC End"]
)
def test_possible_zone_is_reported_and_does_not_move_the_time(title: str) -> None:
    mapping = {title: "completed_at"}
    assert read(title, END, "UTC", mapping) == "07-02T02:10"
    assert f"{title!r} may name a time zone" in notes(title, END, "UTC", mapping)
    assert notes(title, f"{END}Z", "UTC", mapping) == ""
    assert f"{title!r} may name a time zone" in read(title, END)
    assert "--timezone" in read(title, END)


@pytest.mark.parametrize("title", ["END_DT", "RUN LAST", "Fin"])
def test_ordinary_words_are_not_zones(title: str) -> None:
    assert title not in notes(title, END, "UTC", {title: "completed_at"})


@pytest.mark.parametrize(
    "title",
    ["Duration (100 ms)", "Duration (1/60 s)", "duration_100ns", "Duration (weeks)", "CpuTicks"],
)
def test_numbers_in_an_unsupported_unit_are_refused(title: str) -> None:
    titles, mapping = f"Start,{title}", {title: "duration"}
    error = read(titles, f"{START},600", "UTC", mapping)
    assert error.startswith(title)
    assert "duration_s" in error
    times = "07-02T02:00 07-02T02:10"
    assert read(titles, f"{START},10m", "UTC", mapping) == times
    assert read(f"End,{titles}", f"{END},{START},1", "UTC", mapping) == times
    assert read(titles, f"{START},600", "UTC", {title: "duration_s"}) == times
    assert "names another unit" in notes(titles, f"{START},600", "UTC", {title: "duration_s"})


@pytest.mark.parametrize("title", ["Took (wall)", "Took (CPU seconds)", "Took (min:sec)"])
def test_possible_unit_is_reported_and_numbers_stay_seconds(title: str) -> None:
    arguments = (f"Start,{title}", f"{START},600", "UTC", {title: "duration"})
    assert read(*arguments) == "07-02T02:00 07-02T02:10"
    assert f"the brackets in {title!r} do not contain a known unit" in notes(*arguments)


@pytest.mark.parametrize(
    ("title", "value"),
    [
        ("Phase 10 (s)", "600"),
        ("Took (in seconds)", "600"),
        ("TookMilliSeconds", "600000"),
        ("Took (mm:ss)", "00:10:30"),
        ("Took (hh:mm)", "00:10:00"),
    ],
)
def test_known_unit_is_read_without_a_warning(title: str, value: str) -> None:
    arguments = (f"Start,{title}", f"{START},{value}", "UTC", {title: "duration"})
    assert read(*arguments) == "07-02T02:00 07-02T02:10"
    assert title not in notes(*arguments)


@pytest.mark.parametrize(
    ("title", "value", "end"),
    [("Duration (mm:ss)", "10:30:00", "12:30"), ("Duration (hh:mm:ss)", "60", "02:01")],
)
def test_value_that_contradicts_the_format_is_refused(title: str, value: str, end: str) -> None:
    titles, row = f"Start,{title}", f"{START},{value}"
    assert "duration_s" in read(titles, row)
    assert read(titles, row, "UTC", {title: "duration_s"}).endswith(end)
