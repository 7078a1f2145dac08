"""Recognizes the time zones and duration units that a history file names in its column titles."""

from __future__ import annotations

import re
from datetime import datetime, timedelta, timezone, tzinfo
from functools import lru_cache
from typing import Final
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from app.client.outcomes import plain
from app.formats.spelled import Unreadable, shown

UNIT_NAMES: Final = {
    "ns": ("ns", "nsec", "nanos", "nanosecond", "nanoseconds", "nano_seconds"),
    "us": ("us", plain("µs"), "usec", "micros", "microsecond", "microseconds", "micro_seconds"),
    "ms": ("ms", "msec", "millis", "millisecond", "milliseconds", "milli_seconds"),
    "s": ("s", "sec", "secs", "second", "seconds"),
    "min": ("min", "mins", "minute", "minutes", "m"),
    "h": ("h", "hr", "hrs", "hour", "hours"),
    "d": ("d", "day", "days"),
    "hh:mm": ("hh_mm", "h_mm"),
    "mm:ss": ("mm_ss", "m_ss"),
    "hh:mm:ss": ("hh_mm_ss", "h_mm_ss"),
}
"""The normalized spellings of each unit or format of durations."""
UNITS: Final = {name: unit for unit, names in UNIT_NAMES.items() for name in names}

_UNSUPPORTED_UNIT: Final = re.compile(
    rf"""(?: [(\[] [\sx]* (?!1\s*[a-z]) \d[\d.,/]* | (?<![a-z\d]) 10+ )  # a multiple of a unit
        [\s_]* (?:{"|".join(UNITS)}) \W*$
    | (?:weeks|months|years|ticks|jiffies|(?:centi|deci)sec[a-z]*) \W*$
    | tenths | hundredths""",
    re.I | re.X,
)

_OFFSET: Final = re.compile(
    r"(?:UTC|GMT|Z|(?=[+-]))\s*(?:([+-])(1[0-4]|0?\d)(?::?([0-5]\d))?)?", re.I
)
_INFORMAL: Final = ("ET", "CT", "MT", "PT", "MEZ", "MESZ")
"""Common abbreviations that the time zone database does not use."""
_ABBREVIATION: Final = re.compile(
    "|".join((r"[A-Z]{1,2}[SD]T|[CEW]ET|[CEW]AT|MSK|HKT|SGT|BRT", *_INFORMAL))
)
_REGION: Final = re.compile(
    r"(?:Africa|America|Asia|Atlantic|Australia|Europe|Indian|Pacific|Etc|US)/[\w/+-]+"
)
_BRACKETS: Final = re.compile(r"(.+)[(\[]([^()\[\]]+)[)\]]\s*")
_SUFFIX: Final = re.compile(r"(.+)(?:[ _]|(?<=[a-z])(?=[UG]))((?i:UTC|GMT)(?: ?[+-] ?[\d:]+)?)\s*")
_COMMON: Final = r"[ECMP][SD]T|[CE]ES?T|[BIJK]ST|AE[SD]T|MES?Z|MSK|HKT|SGT|BRT"
"""The abbreviations that count outside brackets, where `_ABBREVIATION` would also match "LAST"."""
_LAST_WORD: Final = re.compile(rf"(.+) ({_COMMON}|{_REGION.pattern})\s*")
_DESCRIPTION: Final = re.compile(
    r"""(?:US\s)? (?:Eastern|Central|Mountain|Pacific) (?:\s(?:European|Standard|Daylight|Time))*
    | .* (?:UTC|GMT) \s*[+-]\s* 0?[1-9] .*""",
    re.I | re.X,
)
"""Text that describes a zone other than UTC without identifying it, such as "GMT+1 Berlin"."""
_ZONE_WORD: Final = re.compile(
    rf"(?:UTC|GMT)\d*|local|eastern|central|mountain|pacific|[ECMP]T|{_COMMON}", re.I
)
_DASHES: Final = str.maketrans(dict.fromkeys("\N{MINUS SIGN}\N{EN DASH}\N{EM DASH}\N{HYPHEN}", "-"))
_ZONE_HINT: Final = "specify the time zone, for example with --timezone Europe/Paris"


def unit_in(title: str) -> str:
    """Return the duration unit that a title ends in, or "".

    >>> unit_in("Wall time (Min.)"), unit_in("Took [h:mm]"), unit_in("Duration")
    ('min', 'hh:mm', '')
    """
    if has_unsupported_unit(title):
        return ""
    words = plain(title).split("_")
    endings = ("_".join(words[-count:]) for count in (3, 2, 1))
    return next((UNITS[ending] for ending in endings if ending in UNITS), "")


def has_unsupported_unit(title: str) -> bool:
    """Return whether a title names a unit that cannot be converted, such as "100 ms" or "ticks"."""
    return _UNSUPPORTED_UNIT.search(title) is not None


def has_unknown_unit(title: str) -> bool:
    """Return whether a duration's title ends in brackets that contain more or less than a unit."""
    match = _BRACKETS.fullmatch(title)
    return match is not None and plain(match[2]).removeprefix("in_") not in UNITS


def split_zone(title: str) -> tuple[str, str]:
    """Split a title into the rest and the time zone that it ends in, which may be "".

    >>> split_zone("Start (UTC+2)"), split_zone("end_utc"), split_zone("Start (ISO)")
    (('Start', 'UTC+2'), ('end', 'utc'), ('Start (ISO)', ''))
    """
    text = title.translate(_DASHES)
    if match := _BRACKETS.fullmatch(text) or _SUFFIX.fullmatch(text) or _LAST_WORD.fullmatch(text):
        name = match[2].strip()
        if is_exact_zone(name) or _ABBREVIATION.fullmatch(name) or _DESCRIPTION.fullmatch(name):
            return match[1].strip(), name
    return title, ""


def is_exact_zone(name: str) -> bool:
    """Return whether a name is an offset or an IANA name, and so needs no help from the user."""
    return bool(_OFFSET.fullmatch(name) or _REGION.fullmatch(name))


def split_possible_zone(title: str) -> tuple[str, bool]:
    """Return a title's normalized name, and whether the rest may be an unrecognized time zone.

    >>> split_possible_zone("Start (Berlin time)"), split_possible_zone("Start (UTC)")
    (('start', True), ('start', False))
    """
    rest, zone = split_zone(title)
    if zone:
        return plain(rest), False
    name, bracket, _ = title.replace("[", "(").partition("(")
    words = plain(name).split("_")
    others = [word for word in words if not _ZONE_WORD.fullmatch(word)]
    return "_".join(others), bool(bracket) or others != words


@lru_cache(maxsize=256)
def title_zone(name: str, default: ZoneInfo) -> tzinfo:
    """Return the time zone that `split_zone` found. A description stands for the user's `default`.

    Raises:
        Unreadable: the zone is unknown, or the user must specify it.
    """
    if is_exact_zone(name) or not _DESCRIPTION.fullmatch(name):
        return named_zone(name, default)
    if datetime(2025, 1, 1, tzinfo=default).tzname() == "UTC":
        raise Unreadable(f"{shown(name)} in the title does not identify one time zone", _ZONE_HINT)
    return default


def agrees_with(name: str, default: ZoneInfo) -> bool:
    """Return whether the zone in a title has the offsets of `default` in winter and in summer."""
    try:
        zone = title_zone(name, default)
    except Unreadable:
        return False
    days = (datetime(2025, month, 1, tzinfo=default) for month in (1, 7))
    return all(day.utcoffset() == day.replace(tzinfo=zone).utcoffset() for day in days)


@lru_cache(maxsize=256)
def named_zone(name: str, default: ZoneInfo) -> tzinfo:
    """Return the time zone that a title or a cell names.

    An abbreviation is ambiguous, so it can only confirm the user's `default` zone. It stands for
    that zone all year, because a column titled "Start (CET)" also contains summer times.

    Raises:
        Unreadable: the zone is unknown, or is an abbreviation that `default` does not use.
    """
    in_use = [datetime(2025, month, 1, tzinfo=default).tzname() or "" for month in (1, 7)]
    if name.upper() in in_use and name.isalpha():
        return default
    if offset := _OFFSET.fullmatch(name):
        span = timedelta(hours=int(offset[2] or 0), minutes=int(offset[3] or 0))
        return timezone(-span if offset[1] == "-" else span)
    if _ABBREVIATION.fullmatch(name.upper()):
        # For many zones, such as Asia/Singapore, the database has only offsets to compare with.
        if "UTC" not in in_use and (name.upper() in _INFORMAL or not in_use[0].isalpha()):
            return default
        raise Unreadable(
            f"the time zone abbreviation {name} does not apply in {default.key}, and may be "
            "ambiguous",
            _ZONE_HINT,
        )
    try:
        return ZoneInfo(name)
    except ZoneInfoNotFoundError, ValueError, OSError:
        hint = "use an IANA name, such as Europe/Paris, or ignore the column and specify the zone"
        raise Unreadable(f"{shown(name)} is not a known time zone", hint) from None
