"""The `OnCalendar` parser, compared with `systemd-analyze calendar`."""

from __future__ import annotations

import random
import re
import subprocess
from datetime import UTC, datetime

import pytest

from app.features.imports.importers.oncalendar import CalendarEventError, parse_calendar_event
from engine.core.clock import SECOND_US, from_datetime, to_datetime
from engine.timing.dialects import Dialect
from engine.timing.parse import Timing, schedule_of
from tests.kit.programs import require_program

BASE = datetime(2027, 3, 20, 12, tzinfo=UTC)
COUNT = 6
HANDWRITTEN = (
    *("daily", "weekly Europe/Berlin", "quarterly", "Sat", "10-15", "8:05:40", "*:0/7", "*:30/20"),
    *("Mon..Fri 9:00", "Mon-Fri 10:00", "Monday,fri *-*-* 1:2:3.25", "Thu 2028-*-1,5 11:12:13"),
    *("*-*~1 18:00", "*-*~07/2", "Mon *-*~7/1 6:30", "*-*~1,3", "*-02-29", "2027..2028/1-1-1"),
    *("*-*-* 02:30 Europe/Berlin", "*:0/30 Europe/Berlin", "Fri *-*-13", "Mon *-*-1..7 4:00"),
    *("*-*-* 2..3:15 America/New_York", "*-*-* 10:00 CET", "*-*-* 00:00:00,30", "Mon,Tue,"),
)
REFUSED = (
    *("*:*/5", "*-*~3..1", "mon,  fri 10:00", "25:00", "*-*-1/0", "Fri..Mon", "12-31 23:59:60"),
    *("", "tomorrow", "*-*-*-* 1:00", "1:2:3:4", "Mon Tue 1:00", "*-13-1", "*-*-1..3,~1"),
)

pytestmark = pytest.mark.external


def systemd_times(events: list[str]) -> list[list[int]]:
    """Return the next times of each event according to systemd."""
    program = require_program("systemd-analyze", "systemd")
    command = [program, "calendar", f"--iterations={COUNT}", f"--base-time={BASE:%F %T}"]
    done = subprocess.run(
        [*command, *events], env={"TZ": "UTC"}, check=True, capture_output=True, text=True
    )
    blocks = re.split(r"Normalized form:", done.stdout)[1:]
    timestamps = [re.findall(r"(?:elapse|#\d+): \w+ (\S+ \S+) UTC", block) for block in blocks]
    return [
        [from_datetime(datetime.fromisoformat(f"{timestamp}+00:00")) for timestamp in times]
        for times in timestamps
    ]


def random_event(number: int) -> str:
    """Return a random but plausible calendar event for a seed."""
    pick = random.Random(number)

    def term(low: int, high: int) -> str:
        first = pick.randint(low, high - 1)
        last = pick.randint(first + 1, high)
        step = pick.randint(1, high - first)
        forms = (f"{first}", f"{first}..{last}", f"{first}/{step}", f"{first}..{last}/{step}")
        return pick.choice(("*", *forms, f"{first},{last}"))

    weekday = pick.choice(("", "", "Mon..Fri ", "Sat,Sun ", "Wed "))
    day = pick.choice(("*-*-", "*-*-", f"*-{term(1, 12)}-")) + term(1, 28)
    zone = pick.choice(("", " UTC", " Europe/Berlin", " Australia/Lord_Howe"))
    return f"{weekday}{day} {term(0, 23)}:{term(0, 59)}:{pick.choice(('00', term(0, 59)))}{zone}"


EVENTS = [*HANDWRITTEN, *map(random_event, range(250))]


def test_fire_times_match_systemd() -> None:
    start = from_datetime(BASE)
    expected = systemd_times(EVENTS)
    read = [parse_calendar_event(event).after(start, COUNT, "UTC") for event in EVENTS]
    differing = [
        (event, [*map(to_datetime, parsed)], [*map(to_datetime, reference)])
        for event, parsed, reference in zip(EVENTS, read, expected, strict=True)
        if [time_us // SECOND_US for time_us in parsed]
        != [time_us // SECOND_US for time_us in reference]
    ]
    assert differing == []


@pytest.mark.parametrize("event", REFUSED)
def test_events_rejected_by_systemd_are_rejected(event: str) -> None:
    with pytest.raises(CalendarEventError):
        parse_calendar_event(event)
    with pytest.raises(subprocess.CalledProcessError):
        systemd_times([event])


def test_the_cron_translation_fires_at_the_same_times() -> None:
    start, translated = from_datetime(BASE), 0
    for text in EVENTS:
        event = parse_calendar_event(text)
        try:
            cron = event.cron()
        except CalendarEventError:
            continue
        translated += 1
        zone = event.timezone or "UTC"
        fires = schedule_of(Timing(text=cron, timezone=zone, dst="skip", dialect=Dialect.DEBIAN))  # type: ignore[arg-type]
        expected = event.after(start, COUNT, "UTC")
        if len(expected) == COUNT and event.years >= frozenset(range(2027, 2090)):
            assert fires.between(start, expected[-1], COUNT) == expected, (text, cron)
    assert translated > 150
