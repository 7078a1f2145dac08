"""Tests for parsing times and numbers in many formats and rejecting ambiguous ones."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import Any
from zoneinfo import ZoneInfo

import pytest
from hypothesis import given
from hypothesis import strategies as st

from app.formats.spelled import Spelling, Unreadable, length, moment, number_of

AT = datetime(2026, 11, 3, 14, 5, 6, tzinfo=UTC)
HERE = Spelling()


@pytest.mark.parametrize(
    "text",
    [
        *("2026-11-03T14:05:06Z", "2026/11/03 14:05:06", "2026-11-03 14:05:06.000 UTC"),
        *("03.11.2026 14:05:06", "3 Nov 2026, 14:05:06", "03-NOV-26 02.05.06.000000 PM +00:00"),
        *("Nov 3, 2026, 2:05:06 PM", "Tue, 03 Nov 2026 14:05:06 GMT", "Tue Nov  3 14:05:06 2026"),
        *("Tue Nov 3 14:05:06 UTC 2026", "03/Nov/2026:14:05:06 +0000", "20261103140506"),
        *("2026-11-03T15:05:06+01:00[Europe/Berlin]", "2026-11-03 15:05:06 Europe/Berlin"),
        "2026-11-03 14:05:06.000000001 +0000 UTC",
        *("1793714706", "1793714706000", "1793714706000000", "1793714706000000000"),
        *("1793714706,0", "1.793714706E9"),
    ],
)
def test_time_is_parsed_from_common_formats(text: str) -> None:
    assert moment(text, HERE) == AT


@pytest.mark.parametrize(
    ("text", "word"),
    [
        ("03/04/2026 02:00", "may be 3 Apr or 4 Mar"),
        ("1.76214E+12", "rounded by a spreadsheet"),
        ("46329.0833", "spreadsheet's serial date for 2026-11-03"),
        ("2026-11-03 02:00 CST", "CST does not apply in UTC"),
        ("31.02.2026", "is not a time"),
        ("04:00.5", "a time that a spreadsheet cut"),
        ("5", "is not a plausible Unix timestamp"),
    ],
)
def test_ambiguous_or_invalid_time_is_rejected_with_a_hint(text: str, word: str) -> None:
    with pytest.raises(Unreadable, match=word) as caught:
        moment(text, HERE)
    assert caught.value.hint


def test_explicit_date_order_is_enforced() -> None:
    assert moment("03/04/2026", Spelling(dates="dmy")).month == 4
    assert moment("03/04/26 1:00 PM", Spelling(dates="mdy")).month == 3
    with pytest.raises(Unreadable, match="month"):
        moment("13/04/2026", Spelling(dates="mdy"))
    berlin = Spelling(ZoneInfo("Europe/Berlin"))
    assert moment("2026-10-25 02:30 CET", berlin) - moment("2026-10-25 02:30", berlin) == (
        timedelta(hours=1)
    )


STYLES = ["%Y-%m-%d %H:%M:%S", "%d.%m.%Y %H:%M:%S", "%d %b %Y %I:%M:%S %p", "%Y%m%d%H%M%S", "%c"]


@given(st.datetimes(datetime(1990, 1, 1), datetime(2099, 1, 1)), st.sampled_from(STYLES))  # noqa: DTZ001
def test_formatted_time_round_trips(at: datetime, style: str) -> None:
    at = at.replace(microsecond=0)
    assert moment(at.strftime(style), HERE) == at.replace(tzinfo=UTC)


@pytest.mark.parametrize(
    ("text", "number"),
    [
        ("1.234,5", 1234.5),
        ("1,234.5", 1234.5),
        ("12,5", 12.5),
        ("1.234", 1.234),
        ("1,234,567", 1234567),
    ],
)
def test_decimal_separator_is_inferred(text: str, number: float) -> None:
    assert float(number_of(text, HERE) or 0) == number


def test_ambiguous_number_needs_an_explicit_decimal_separator() -> None:
    with pytest.raises(Unreadable, match=r"may be 1\.234 or 1234"):
        number_of("1,234", HERE)
    with pytest.raises(Unreadable, match="may be"):
        number_of("1.234", Spelling(commas=True))
    assert number_of("1,234", Spelling(decimal=".")) == 1234
    assert number_of("1.234", Spelling(decimal=",")) == 1234


@pytest.mark.parametrize(
    ("text", "seconds"),
    [
        *(("PT1M30S", 90), ("1-02:03:04", 93784), ("1 day, 2:03:04", 93784), ("+000 00:01:30", 90)),
        *(("1 min 30 sec", 90), ("2 hours and 5 minutes", 7500), ("1,5", 1.5), ("350 ms", 0.35)),
    ],
)
def test_durations_of_other_systems_are_parsed(text: str, seconds: float) -> None:
    assert length(text, 1_000_000, HERE) == timedelta(seconds=seconds)


@given(st.text(st.sampled_from("0123456789-/.,: TZNovEPDHMSeE+'"), max_size=24))
def test_arbitrary_text_is_parsed_or_rejected_without_crashing(text: str) -> None:
    readers: list[Any] = [moment, number_of, lambda value, how: length(value, 1_000_000, how)]
    for read in readers:
        try:
            read(text, HERE)
        except Unreadable:
            continue
