"""Tests for rewriting a schedule to fire later, including across clock changes."""

from __future__ import annotations

import pytest

from engine.core.clock import DAY_US, MINUTE_US
from engine.timing import shift
from engine.timing.dialects import Dialect
from engine.timing.parse import Timing
from engine.timing.shift import hours_of, keeps_window

WINTER = 20_820 * DAY_US  # 2027-01-02


def shifted(timing: Timing, minutes: int) -> Timing | None:
    return shift.moved(timing, range(24), 60 * minutes)


@pytest.mark.parametrize(
    ("text", "minutes", "moved"),
    [
        ("0 2 * * *", 20, "20 2 * * *"),
        ("50 1 * * 1-5", 15, "5 2 * * 1-5"),
        ("30 0 2 LW * *", 5, "30 5 2 LW * *"),
        ("0,40 2 * * *", 30, None),
        ("30 23 * * *", 31, None),
        ("30 * * * *", 31, None),
        ("* * * * *", 1, None),
        ("H 2 * * *", 5, None),
        ("@at 2027-01-01T09:00:00Z", 5, None),
    ],
)
def test_schedule_is_shifted_only_if_an_expression_can_represent_it(
    text: str, minutes: int, moved: str | None
) -> None:
    timing = shifted(Timing(text=text), minutes)
    assert (timing.text if timing else None) == moved


def test_a_repeated_hour_breaks_a_window_that_every_other_day_keeps() -> None:
    """01:30 to 02:10 is 40 minutes, but 100 minutes on the night when 01:30 occurs twice."""
    before, after = Timing(text="30 1 * * *"), Timing(text="10 2 * * *")
    assert keeps_window(before, after, "", 45 * MINUTE_US, WINTER)
    old, new = (timing._replace(timezone="America/New_York") for timing in (before, after))
    assert not keeps_window(old, new, "", 45 * MINUTE_US, WINTER)
    assert keeps_window(old, new, "", 100 * MINUTE_US, WINTER)


@pytest.mark.parametrize(
    ("dialect", "text", "moved"),
    [
        ("quartz", "0 0 2 ? * MON-FRI", "0 20 2 ? * MON-FRI"),
        ("aws", "50 1 ? * 2-6 *", "10 2 ? * 2-6 *"),
        ("aws", "cron(50 1 ? * 2-6 *)", "cron(10 2 ? * 2-6 *)"),
        ("robfig", "15 0/30 * * * ?", "15 20,50 * * * ?"),
    ],
)
def test_shifted_schedule_keeps_its_dialect(dialect: str, text: str, moved: str) -> None:
    timing = shifted(Timing(text=text, dialect=Dialect(dialect)), 20)
    assert timing is not None
    assert timing.text == moved


def test_the_hours_of_an_eventbridge_expression_can_be_changed() -> None:
    timing = Timing(text="cron(0 2 * * ? *)", dialect=Dialect.AWS)
    assert hours_of(timing) == [2]
    assert shift.moved(timing, range(24), 3600).text == "cron(0 3 * * ? *)"


@pytest.mark.parametrize("dialect", Dialect)
def test_other_kinds_of_schedule_have_no_hours_and_are_not_shifted(dialect: Dialect) -> None:
    for text in (
        *("rate(5 minutes)", "at(2027-01-01T09:00:00)", "cron(H 2 * * ? *)", "@reboot"),
        *("@manually", "@every 1h 2m 3s 4ms", "cron(0 2 * * ? *); cron(0 3 * * ? *)"),
    ):
        timing = Timing(text=text, dialect=dialect)
        assert (hours_of(timing), shifted(timing, 5)) == (None, None), text
