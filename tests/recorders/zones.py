"""Offset changes of the zones in the tzdata package. System zone data is not used."""

from __future__ import annotations

import functools
import hashlib
import zoneinfo
from datetime import UTC, datetime
from pathlib import Path
from typing import NamedTuple
from zoneinfo import ZoneInfo

import tzdata

FOLDER = Path(tzdata.__file__).parent / "zoneinfo"
VERSION = tzdata.IANA_VERSION
DAY = 86_400
PSEUDO_ZONES = frozenset({"localtime", "posixrules", "Factory"})

zoneinfo.reset_tzpath([FOLDER])


class Change(NamedTuple):
    """An offset change from `before` to `after` (seconds) at the Unix time `at`."""

    at: int
    before: int
    after: int

    @property
    def size(self) -> int:
        return self.after - self.before


def names() -> list[str]:
    return sorted(zoneinfo.available_timezones() - PSEUDO_ZONES)


def instant(year: int, month: int = 1, day: int = 1) -> int:
    return int(datetime(year, month, day, tzinfo=UTC).timestamp())


def offset(zone: ZoneInfo, at: int) -> int:
    utc_offset = datetime.fromtimestamp(at, zone).utcoffset()
    assert utc_offset is not None
    return int(utc_offset.total_seconds())


def changes(name: str, first_year: int, last_year: int) -> tuple[Change, ...]:
    """Return the offset changes in these years. Two that cancel within a day are missed."""
    content = (FOLDER / name).read_bytes()
    return _changes(hashlib.sha256(content).hexdigest(), name, first_year, last_year)


_seen: dict[tuple[str, int, int], tuple[Change, ...]] = {}


def _changes(content: str, name: str, first_year: int, last_year: int) -> tuple[Change, ...]:
    key = (content, first_year, last_year)
    if key not in _seen:
        _seen[key] = _search(name, first_year, last_year)
    return _seen[key]


def _search(name: str, first_year: int, last_year: int) -> tuple[Change, ...]:
    zone = ZoneInfo(name)
    at, end = instant(first_year), instant(last_year + 1)
    transitions, before = [], offset(zone, at)
    while at < end:
        if offset(zone, at + DAY) != before:
            low, high = at, at + DAY
            while high - low > 1:
                middle = (low + high) // 2
                low, high = (middle, high) if offset(zone, middle) == before else (low, middle)
            after = offset(zone, high)
            transitions.append(Change(high, before, after))
            at, before = high, after
        else:
            at += DAY
    return tuple(transitions)


@functools.cache
def unusual(change: Change) -> bool:
    """Return whether a change is not one hour long, or touches or crosses midnight."""
    wall = {(change.at + change.before) % DAY, (change.at + change.after) % DAY}
    low = min(change.before, change.after) + change.at
    high = max(change.before, change.after) + change.at
    return abs(change.size) != 3600 or 0 in wall or low // DAY != high // DAY


# Covers every kind of change from 2025 to 2027: an hour, half an hour and two hours; at midnight,
# one, two, three and in the afternoon UTC; both hemispheres; and zones that change for Ramadan.
SAMPLE_ZONES = (
    *("Africa/Cairo", "Africa/Casablanca", "Africa/El_Aaiun", "America/Adak"),
    *("America/Anchorage", "America/Chicago", "America/Denver"),
    *("America/Halifax", "America/Havana", "America/Los_Angeles", "America/Miquelon"),
    *("America/New_York", "America/Nuuk", "America/Port-au-Prince", "America/Santiago"),
    *("America/Scoresbysund", "America/St_Johns", "America/Tijuana", "America/Vancouver"),
    *("Antarctica/Troll", "Asia/Beirut", "Asia/Gaza", "Asia/Jerusalem", "Asia/Nicosia"),
    *("Atlantic/Azores", "Australia/Adelaide", "Australia/Lord_Howe", "Australia/Sydney"),
    *("Europe/Berlin", "Europe/Chisinau", "Europe/Dublin", "Europe/London"),
    *("Pacific/Auckland", "Pacific/Chatham", "Pacific/Easter", "Pacific/Norfolk"),
)
INSTANTS = (1_768_435_200, 1_772_323_199, 1_830_256_496)  # 2026-01-15, 02-28 23:59:59, 2027-12-31
AROUND = 26 * 3600


def recent() -> list[tuple[str, Change]]:
    """Return the offset changes of the sample zones from 2025 to 2027."""
    return [(zone, change) for zone in SAMPLE_ZONES for change in changes(zone, 2025, 2027)]
