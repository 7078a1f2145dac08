"""Compares fire times with recordings of Debian's cron, robfig/cron (Go) and Quartz.

The recording programs are in `tests/recorders/`. Every difference is intentional and listed here.
`docs/scheduling/schedules.md` gives the reasons.
"""

from __future__ import annotations

import gzip
import json
import re
from collections import Counter
from collections.abc import Iterator
from datetime import datetime
from importlib.metadata import version
from itertools import islice
from pathlib import Path
from typing import Any
from zoneinfo import ZoneInfo

import pytest

from engine.core.errors import InvalidDocument
from engine.timing.cron import DstPolicy
from engine.timing.dialects import Dialect
from engine.timing.parse import Timing, schedule_of
from engine.timing.schedule import Schedule

SECOND_US = 1_000_000
DATA = Path(__file__).parents[1] / "data" / "cron"
ROBFIG_REFUSED_BY_US = {
    "never fires": "a date that does not exist",
    "names no value": "a field of nothing but commas",
    "is not a value": "`+5`, `*-5`",
    "only allowed by itself": "`?-5`",
    "is not allowed in the expression": "CRON_TZ=: the job has a time zone of its own",
    "number": "a value or step out of range",
}
ROBFIG_STEPS_IN_HOURS = {
    *("Australia/Lord_Howe", "Pacific/Chatham", "Antarctica/Troll"),
    *("Asia/Beirut", "America/Santiago", "Atlantic/Azores", "Africa/Cairo", "America/Havana"),
}
"""Zones where robfig loses and invents fires, as it searches in whole hours and days."""

QUARTZ_LOSES_FIRES = {
    *("America/Nuuk", "America/Scoresbysund", "Antarctica/Troll"),
    *("Australia/Lord_Howe", "Pacific/Chatham"),
}
"""Zones where Quartz omits fires at valid times around a daylight saving gap."""


def rows(name: str, step: int = 1) -> Iterator[dict[str, Any]]:
    """Yield the rows of a recording, which is valid for one tzdata release only."""
    with gzip.open(DATA / f"{name}.jsonl.gz", "rt") as lines:
        head = json.loads(next(lines))
        release = version("tzdata").replace(".", "")  # 2026.6 is 2026f
        recorded = head["tzdata"]
        assert f"{recorded[:4]}{ord(recorded[4:]) - ord('a') + 1}" == release, "record it again"
        yield from map(json.loads, islice(lines, 0, None, step))


def schedule_or_error(row: dict[str, Any], dialect: Dialect, dst: DstPolicy) -> Schedule | str:
    """Return the schedule of a row, or the error message if it is rejected."""
    timing = Timing(text=row["e"], timezone=row.get("z", "UTC"), dialect=dialect, dst=dst)
    try:
        return schedule_of(timing)
    except InvalidDocument as error:
        return str(error)


def fires(schedule: Schedule, row: dict[str, Any]) -> list[int]:
    """Return our fire times for the period of a row, in seconds."""
    start, count = row["at"] * SECOND_US, len(row["next"])
    if "until" in row:
        instants = schedule.between(start, row["until"] * SECOND_US, 60)
    else:
        instants = schedule.between(start, 1 << 62, count) if count else []
    return [fire // SECOND_US for fire in instants]


@pytest.mark.slow
def test_fire_times_match_debian() -> None:
    """136,578 cases over all zones and their changes of offset since 1990."""
    cases, zones = 0, set()
    for row in rows("debian"):
        zones.add(row["z"])
        start, until = row["at"] * SECOND_US, row["until"] * SECOND_US
        for text, expected in row["cases"]:
            cases += 1
            schedule = schedule_of(Timing(text=text, timezone=row["z"]))
            actual = [(fire - start) / SECOND_US / 60 for fire in schedule.between(start, until)]
            assert actual == expected, (row["z"], row["at"], text)
    assert cases > 100_000
    assert len(zones) == 597


def test_accepted_expressions_and_fire_times_match_robfig(size) -> None:
    same = Counter[str]()
    step = size(quick=41, full=1)
    for row in rows("robfig", step):
        if "every" in row:
            continue
        dialect = Dialect.ROBFIG if row.get("s") else Dialect.KUBERNETES
        schedule = schedule_or_error(row, dialect, DstPolicy.BOTH)
        if isinstance(schedule, str):
            assert "error" in row or any(message in schedule for message in ROBFIG_REFUSED_BY_US), (
                row
            )
            same["refused"] += 1
        elif "error" in row:
            # Without seconds we use the kubernetes dialect. H is our own extension, and we ignore
            # case and whitespace in descriptors.
            assert "H" in row["e"] or "@" in row["e"] or len(row["e"].split()) == 5, row
        elif row["z"] not in ROBFIG_STEPS_IN_HOURS:
            actual = fires(schedule, row)
            assert actual == row["next"], row
            same["fires"] += 1
    assert same["fires"] > size(quick=600, full=30_000)
    assert same["refused"] > size(quick=10, full=1_000)


def test_accepted_expressions_and_fire_times_match_quartz(size) -> None:
    same = Counter[str]()
    step = size(quick=41, full=1)
    for row in rows("quartz", step):
        schedule = schedule_or_error(row, Dialect.QUARTZ, DstPolicy.SKIP)
        if isinstance(schedule, str):
            # Quartz accepts some expressions that we reject, but only by ignoring part of them.
            same["refused"] += 1
        elif "error" in row or "throws" in row:
            assert (
                re.search(r"H|\n|[A-Za-z]{3}L?-\d|\d-[A-Za-z]{3}|-\d/", row["e"])
                or "L" in row["e"].upper()
            ), row
        elif "until" not in row:
            # Quartz loses fires on a W day that has several, and for L-n combined with other days.
            actual = fires(schedule, row)
            is_lossy = "W" in row["e"].upper() or re.search(r"L-\d+,|,L-\d", row["e"].upper())
            assert actual == row["next"] or is_lossy, row
            same["utc"] += actual == row["next"]
        elif row["z"] not in QUARTZ_LOSES_FIRES and "W" not in row["e"].upper():
            assert wall_times(row, fires(schedule, row)) == wall_times(row, row["next"]), row
            same["zones"] += 1
    assert same["utc"] > size(quick=100, full=5_500)
    assert same["zones"] > size(quick=350, full=18_000)


def wall_times(row: dict[str, Any], instants: list[int]) -> list[datetime]:
    """Return wall-clock times: in a repeated hour Quartz runs the second pass, we the first."""
    zone = ZoneInfo(row["z"])
    local_times = {
        datetime.fromtimestamp(instant, zone).replace(tzinfo=None) for instant in instants
    }
    if len(row["next"]) == 60:  # truncated recording: compare only up to its last wall-clock time
        last = datetime.fromtimestamp(row["next"][-1], zone).replace(tzinfo=None)
        local_times = {wall for wall in local_times if wall < last}
    return sorted(local_times)
