"""Tests for closures from public holidays and iCalendar events, and for their errors."""

from __future__ import annotations

from datetime import UTC, date, datetime, timedelta
from textwrap import indent

import pytest

from app.features.calendars.closures import countries, read_events, resolve
from engine.core.errors import InvalidDocument, Problem
from engine.model.calendar import Calendar, day_of


def events(*bodies: str, head: str = "") -> str:
    parts = [f"BEGIN:VEVENT\n{body.strip()}\nEND:VEVENT\n" for body in bodies]
    text = f"BEGIN:VCALENDAR\nVERSION:2.0\nPRODID:test\n{head}{''.join(parts)}END:VCALENDAR\n"
    return text.replace("\n", "\r\n")


def closed(ics: str, first: int = 2026, last: int = 2026, zone="UTC") -> list[str]:
    """Return the closed days and spans as short strings."""
    resolved = resolve(Calendar(name="a", ics=ics), first, last, zone)
    epoch, start = date(1970, 1, 1), datetime(1970, 1, 1, tzinfo=UTC)
    days = [
        f"{epoch + timedelta(entry.first_day)}..{epoch + timedelta(entry.last_day)} {entry.label}"
        for entry in resolved.closed
    ]
    spans = [
        f"{start + timedelta(microseconds=span.from_us):%m-%d %H:%M}"
        f"..{start + timedelta(microseconds=span.until_us):%m-%d %H:%M} {span.label}"
        for span in resolved.spans
    ]
    return days + spans


def problems(calendar: Calendar) -> list[Problem]:
    with pytest.raises(InvalidDocument) as refused:
        resolve(calendar, 2026, 2026, "UTC")
    return list(refused.value.problems)


def ics_error(ics: str) -> str:
    [problem] = problems(Calendar(name="a", ics=ics))
    assert problem.field == "ics"
    return problem.reason


def test_holidays_of_a_country_and_a_subdivision() -> None:
    national = resolve(Calendar(name="a", country="DE"), 2026, 2027, "UTC")
    part = resolve(Calendar(name="a", country="DE", subdivision="BY"), 2026, 2027, "UTC")
    assert (day_of("2026-10-03"),) * 2 + ("German Unity Day",) in national.closed
    epiphany = day_of("2027-01-06")
    assert [closure.label for closure in part.closed if closure.first_day == epiphany] == [
        "Epiphany"
    ]
    assert not [closure for closure in national.closed if closure.first_day == epiphany]
    assert part.through_year == 2027


def test_each_country_is_known_by_code_and_name() -> None:
    supported = countries()
    assert ("FR", "France") in [country[:2] for country in supported]
    assert all(len(country.code) == 2 for country in supported)
    assert "BY" in next(country for country in supported if country.code == "DE").subdivisions


@pytest.mark.slow
def test_each_country_can_be_resolved() -> None:
    for country in countries():
        assert (
            resolve(Calendar(name="a", country=country.code), 2026, 2026, "UTC").through_year
            == 2026
        )


@pytest.mark.parametrize(
    ("country", "subdivision", "field", "hint"),
    [
        ("UK", "", "country", "did you mean GB"),
        ("XX", "", "country", "XK (Kosovo)"),
        ("DE", "Bayern", "subdivision", "write BY"),
        ("DE", "Bajern", "subdivision", "did you mean BY"),
        ("DE", "zz", "subdivision", "one of Augsburg, BB"),
        ("MC", "A", "subdivision", "leave it out"),
    ],
)
def test_unknown_country_or_subdivision_has_a_hint(
    country: str, subdivision: str, field: str, hint: str
) -> None:
    [problem] = problems(Calendar(name="a", country=country, subdivision=subdivision))
    assert problem.field == field
    assert hint in problem.hint


def test_all_day_events_close_days_whether_marked_as_free_or_not() -> None:
    assert closed(
        events(
            "UID:1\nSUMMARY:One\nDTSTART;VALUE=DATE:20260105",
            "UID:2\nSUMMARY:Three\nDTSTART;VALUE=DATE:20260105\nDTEND;VALUE=DATE:20260108",
            "UID:3\nSUMMARY:Two\nDTSTART;VALUE=DATE:20260105\nDURATION:P2D\nTRANSP:TRANSPARENT",
        )
    ) == [
        "2026-01-05..2026-01-05 One",
        "2026-01-05..2026-01-06 Two",
        "2026-01-05..2026-01-07 Three",
    ]


def test_timed_events_close_spans_unless_they_are_free_or_cancelled_or_have_no_length() -> None:
    assert closed(
        events(
            "UID:1\nSUMMARY:A\nDTSTART:20260105T100000Z\nDURATION:PT90M",
            "UID:2\nSUMMARY:B\nDTSTART:20260106T100000Z\nDTEND:20260107T000000Z\nTRANSP:OPAQUE",
            "UID:3\nDTSTART:20260105T100000Z\nDURATION:PT90M\nTRANSP:TRANSPARENT",
            "UID:4\nDTSTART:20260105T100000Z\nDURATION:PT90M\nSTATUS:CANCELLED",
            "UID:5\nDTSTART:20260105T100000Z",
        )
    ) == ["01-05 10:00..01-05 11:30 A", "01-06 10:00..01-07 00:00 B"]


def test_recurrence_honours_excluded_moved_and_cancelled_instances() -> None:
    head = "UID:1\nSUMMARY:Weekly\nDURATION:PT1H\n"
    assert closed(
        events(
            head + "DTSTART;TZID=Europe/Berlin:20260316T090000\nRRULE:FREQ=WEEKLY;COUNT=5\n"
            "EXDATE;TZID=Europe/Berlin:20260323T090000",
            head + "RECURRENCE-ID;TZID=Europe/Berlin:20260330T090000\n"
            "DTSTART;TZID=Europe/Berlin:20260331T150000",
            head + "RECURRENCE-ID;TZID=Europe/Berlin:20260406T090000\n"
            "DTSTART;TZID=Europe/Berlin:20260406T090000\nSTATUS:CANCELLED",
        )
    ) == [
        "03-16 08:00..03-16 09:00 Weekly",
        "03-31 13:00..03-31 14:00 Weekly",
        "04-13 07:00..04-13 08:00 Weekly",
    ]


def test_only_the_requested_years_are_resolved() -> None:
    yearly = events("UID:1\nSUMMARY:Y\nDTSTART;VALUE=DATE:20001231\nRRULE:FREQ=YEARLY")
    assert closed(yearly, 2026, 2028) == [f"{y}-12-31..{y}-12-31 Y" for y in (2026, 2027, 2028)]


def test_event_that_spans_new_year_appears_once() -> None:
    over = events("UID:1\nSUMMARY:Y\nDTSTART;VALUE=DATE:20261230\nDTEND;VALUE=DATE:20270103")
    assert closed(over, 2026, 2027) == ["2026-12-30..2027-01-02 Y"]


def test_a_floating_time_is_in_the_zone_of_the_file_or_of_the_cluster() -> None:
    event = "UID:1\nSUMMARY:F\nDTSTART:20260705T100000\nDTEND:20260705T110000"
    assert closed(events(event), zone="Asia/Tokyo") == ["07-05 01:00..07-05 02:00 F"]
    zoned = events(event, head="X-WR-TIMEZONE:Europe/Berlin\n")
    assert closed(zoned, zone="Asia/Tokyo") == ["07-05 08:00..07-05 09:00 F"]


def test_windows_zone_names_and_inline_zone_definitions_are_supported() -> None:
    zone = (
        "BEGIN:VTIMEZONE\nTZID:Office\nBEGIN:STANDARD\nDTSTART:19700101T000000\n"
        "TZOFFSETFROM:{0}\nTZOFFSETTO:{0}\nEND:STANDARD\nEND:VTIMEZONE\n"
    )
    event = "UID:1\nSUMMARY:Z\nDURATION:PT1H\nDTSTART;TZID={}:20260705T100000"
    windows = events(event.format("W. Europe Standard Time"))
    assert closed(windows) == ["07-05 08:00..07-05 09:00 Z"]
    first, second = (
        events(event.format("Office"), head=zone.format(offset)) for offset in ("+0300", "+0500")
    )
    assert closed(first) == ["07-05 07:00..07-05 08:00 Z"]
    # Another file that reuses the zone name must use its own definition.
    assert closed(second) == ["07-05 05:00..07-05 06:00 Z"]


@pytest.mark.parametrize(
    ("body", "reason"),
    [
        ("UID:1\nSUMMARY:A", "event 'A': has no DTSTART"),
        ("UID:1\nDTSTART:2026XX", "event '1': DTSTART"),
        ("SUMMARY:A\nDTSTART:20260101T100000Z\nRRULE:FREQ=FOO", "event 'A': RRULE"),
        ("DTSTART:20260101T100000Z\nDTEND:20250101T100000Z", "event 1: ends before it begins"),
        ("SUMMARY:A\nDTSTART;TZID=No/Where:20260101T100000", "'No/Where' is not a known time zone"),
        ("SUMMARY:A\nDTSTART:20260101T100000Z\nRRULE:FREQ=SECONDLY", "than once an hour"),
        (
            "SUMMARY:A\nDTSTART:20260101T100000Z\nRRULE:FREQ=DAILY;BYHOUR=1,2,3;BYMINUTE="
            + ",".join(map(str, range(10))),
            "than once an hour",
        ),
    ],
)
def test_error_names_the_event(body: str, reason: str) -> None:
    assert reason in ics_error(events(body))


@pytest.mark.parametrize("text", ["hello", "BEGIN:VCALENDAR\n", "BEGIN:VEVENT\nEND:VEVENT\n"])
def test_text_that_is_not_icalendar_is_rejected(text: str) -> None:
    assert "is not iCalendar" in ics_error(text)


@pytest.mark.parametrize("zone", ["No/Where", "localtime"])
def test_unknown_file_time_zone_is_rejected(zone: str) -> None:
    event = "UID:1\nSUMMARY:F\nDTSTART:20260705T100000\nDTEND:20260705T110000"
    assert zone in ics_error(events(event, head=f"X-WR-TIMEZONE:{zone}\n"))


def test_country_and_event_errors_are_reported_together() -> None:
    errors = problems(Calendar(name="a", country="XX", ics="hello"))
    assert [problem.field for problem in errors] == ["country", "ics"]


def test_too_many_closures_are_rejected(set_limit) -> None:
    set_limit("CALENDAR_CLOSURES", 100)
    daily = events("UID:1\nDTSTART;VALUE=DATE:20260101\nRRULE:FREQ=DAILY")
    assert "closes more than 100 times" in ics_error(daily)


def test_the_work_of_rules_is_counted_before_they_are_expanded() -> None:
    rule = "DTSTART:19700101T000000Z\nRRULE:FREQ=HOURLY;BYMONTH=1"
    many = events(*(f"UID:{number}\n{rule}" for number in range(5)))
    assert ics_error(many) == "has too many recurrences to expand"


def test_a_single_event_is_expanded_once() -> None:
    single = events("UID:1\nDTSTART;VALUE=DATE:20261231\nDURATION:P800D")
    assert (
        read_events(single, 2025, 2036, "UTC").steps == read_events(single, 2026, 2026, "UTC").steps
    )


@pytest.mark.parametrize("frequency", ["YEARLY", "DAILY", "HOURLY"])
def test_a_rule_that_never_matches_leaves_only_the_first_occurrence(frequency: str) -> None:
    rule = f"RRULE:FREQ={frequency};BYMONTH=2;BYMONTHDAY=30"
    never = events(f"UID:1\nDTSTART;VALUE=DATE:20260105\n{rule}")
    assert closed(never) == ["2026-01-05..2026-01-05 1"]


def test_a_rule_that_rarely_matches_is_kept() -> None:
    rule = "RRULE:FREQ=YEARLY;INTERVAL=2;BYMONTH=2;BYMONTHDAY=29;BYDAY=SU"
    rare = events(f"UID:1\nDTSTART;VALUE=DATE:20060105\n{rule}")
    assert closed(rare, 2025, 2036) == ["2032-02-29..2032-02-29 1"]


def test_trailing_whitespace_is_kept_only_in_folded_lines() -> None:
    body = "DTSTART;VALUE=DATE:20260102 \nSUMMARY:Closed for \n all"
    assert closed(events(body)) == ["2026-01-02..2026-01-02 Closed for all"]


def test_events_are_read_out_of_an_indented_text() -> None:
    text = events("UID:1\nSUMMARY:Closed for\n  all\nDTSTART;VALUE=DATE:20260102")
    assert closed(indent(text, "    ")) == closed(text) == ["2026-01-02..2026-01-02 Closed for all"]


def test_events_that_share_a_uid_are_separate_unless_one_is_a_revision() -> None:
    first, second = (f"UID:a\nSUMMARY:x\nDTSTART;VALUE=DATE:2026050{day}" for day in (1, 4))
    days = ["2026-05-01..2026-05-01 x", "2026-05-04..2026-05-04 x"]
    assert closed(events(first, second, first)) == days
    revised = events(first, f"{second}\nSEQUENCE:1")
    assert closed(revised) == days[1:]
    result = read_events(revised, 2026, 2026, "UTC")
    assert (result.total, result.ignored.total()) == (2, 1)
