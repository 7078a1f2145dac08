"""Times and numbers are read as people mean them, or refused with what they may mean."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import Any
from zoneinfo import ZoneInfo

import pytest
from hypothesis import given, settings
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
def test_one_moment_in_the_usual_spellings(text: str) -> None:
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
def test_what_may_mean_two_times_is_refused_with_both(text: str, word: str) -> None:
    with pytest.raises(Unreadable, match=word) as caught:
        moment(text, HERE)
    assert caught.value.hint


def test_a_person_says_which_comes_first_and_then_it_holds() -> None:
    assert moment("03/04/2026", Spelling(dates="dmy")).month == 4
    assert moment("03/04/26 1:00 PM", Spelling(dates="mdy")).month == 3
    with pytest.raises(Unreadable, match="month"):
        moment("13/04/2026", Spelling(dates="mdy"))
    berlin = Spelling(ZoneInfo("Europe/Berlin"))
    assert moment("2026-10-25 02:30 CET", berlin) - moment("2026-10-25 02:30", berlin) == (
        timedelta(hours=1)
    )


STYLES = ["%Y-%m-%d %H:%M:%S", "%d.%m.%Y %H:%M:%S", "%d %b %Y %I:%M:%S %p", "%Y%m%d%H%M%S", "%c"]


@settings(derandomize=True, max_examples=100)
@given(st.datetimes(datetime(1990, 1, 1), datetime(2099, 1, 1)), st.sampled_from(STYLES))  # noqa: DTZ001
def test_what_a_style_writes_is_read_back(at: datetime, style: str) -> None:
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
def test_a_number_has_the_value_that_its_signs_prove(text: str, number: float) -> None:
    assert float(number_of(text, HERE) or 0) == number


def test_a_number_that_has_two_values_is_refused_until_somebody_says() -> None:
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
def test_durations_of_other_systems(text: str, seconds: float) -> None:
    assert length(text, 1_000_000, HERE) == timedelta(seconds=seconds)


@settings(derandomize=True, max_examples=300, deadline=None)
@given(st.text(st.sampled_from("0123456789-/.,: TZNovEPDHMSeE+'"), max_size=24))
def test_no_text_does_more_than_be_refused(text: str) -> None:
    readers: list[Any] = [moment, number_of, lambda one, how: length(one, 1_000_000, how)]
    for read in readers:
        try:
            read(text, HERE)
        except Unreadable:
            continue
