"""Rules for time zones: IANA names, cities, abbreviations and offsets from UTC."""

from __future__ import annotations

import re
from functools import cache
from typing import Final

from engine.timing.schedule_grammar.normalization import normalize_phrase
from engine.timing.schedule_grammar.parsing import UnclearPhrase
from engine.timing.schedule_grammar.patterns import Rules
from engine.timing.schedule_grammar.terms import Term, Zone
from engine.timing.zones import zone_names

_ABBREVIATIONS: Final = {
    "UTC": "utc, gmt, zulu, universal, coordinated universal, greenwich mean",
    "America/New_York": "est, edt, et",
    "America/Chicago": "cst, cdt, ct",
    "America/Denver": "mst, mdt, mt",
    "America/Los_Angeles": "pst, pdt, pt",
    "America/Anchorage": "akst, akdt",
    "America/Halifax": "ast, adt",
    "America/Sao_Paulo": "brt",
    "Pacific/Honolulu": "hst",
    "Europe/London": "bst",
    "Europe/Berlin": "cet, cest, central european",
    "Europe/Athens": "eet, eest, eastern european",
    "Europe/Moscow": "msk",
    "Asia/Kolkata": "ist",
    "Asia/Jerusalem": "ist",
    "Europe/Dublin": "ist",
    "Asia/Shanghai": "cst",
    "Asia/Riyadh": "ast",
    "Asia/Tokyo": "jst",
    "Asia/Seoul": "kst",
    "Asia/Singapore": "sgt",
    "Asia/Hong_Kong": "hkt",
    "Africa/Johannesburg": "sast",
    "Australia/Sydney": "aest, aedt, aet",
    "Australia/Brisbane": "aest",
    "Australia/Perth": "awst",
    "Pacific/Auckland": "nzst, nzdt, nzt",
}
"""People write EST all year for the time in New York, so an abbreviation means its region."""
_PLACES: Final = {
    "America/New_York": "eastern, us eastern, east coast, nyc, boston, miami, atlanta",
    "America/Chicago": "central, us central, dallas, houston, austin",
    "America/Denver": "mountain, us mountain",
    "America/Los_Angeles": "pacific, us pacific, west coast, california, san francisco, seattle",
    "Europe/London": "uk, british",
    "Europe/Berlin": "germany, german, munich, frankfurt, hamburg",
    "Europe/Paris": "france, french",
    "Europe/Rome": "italy, milan",
    "Europe/Madrid": "spain, barcelona",
    "Europe/Zurich": "switzerland, geneva",
    "Asia/Kolkata": "india, indian, mumbai, delhi, new delhi, bangalore, bengaluru",
    "Asia/Shanghai": "china, beijing",
    "Asia/Tokyo": "japan",
    "Asia/Seoul": "korea",
    "Pacific/Auckland": "new zealand, wellington",
}
_NOT_CITIES: Final = frozenset(
    {"christmas", "easter", "wake", "center", "general", "reunion", "midway", "resolute"}
    | {"east", "west", "north", "south", "continental"}
)
_PARTIAL_OFFSETS: Final = {
    "+3:30": "Asia/Tehran",
    "+4:30": "Asia/Kabul",
    "+5:30": "Asia/Kolkata",
    "+5:45": "Asia/Kathmandu",
    "+6:30": "Asia/Yangon",
    "+9:30": "Australia/Darwin",
}
"""Zones without daylight saving time, for offsets that have no zone of their own."""
_SUFFIX: Final = r"(?: (?:standard|daylight|summer|local))?( time(?: ?zone)?)?"


@cache
def zone_rules() -> Rules:
    """Return the rules, which are built on first use because they read the zone database."""
    full = {name.lower(): name for name in zone_names() if "/" in name}
    cities = {
        normalize_phrase(name.rpartition("/")[2].replace("_", " ")): name
        for name in sorted(full.values(), reverse=True)
        if not name.startswith("Etc/")
    }
    cities = {city: name for city, name in cities.items() if city not in _NOT_CITIES}
    cities |= {place: name for name, places in _PLACES.items() for place in places.split(", ")}
    certain: dict[str, tuple[str, ...]] = {text: (name,) for text, name in full.items()}
    for name, abbreviations in _ABBREVIATIONS.items():
        for abbreviation in abbreviations.split(", "):
            certain[abbreviation] = (*certain.get(abbreviation, ()), name)
    names = "|".join(map(re.escape, sorted([*certain, *cities], key=len, reverse=True)))

    def read(match: re.Match[str]) -> Term:
        if match[1] in certain:
            return Zone(certain[match[1]])
        return Zone((cities[match[1]],), not (match[2] or match[0].startswith(("in ", "time"))))

    rules = Rules()
    rules.add(rf"(?:time ?zone:? )?({names}){_SUFFIX}")(read)
    rules.add(rf"(?:utc|gmt) ?([+-]) ?(\d\d?)(?::?(\d\d))?{_SUFFIX}")(_offset)
    return rules


def _offset(match: re.Match[str]) -> Term:
    hours, minutes = int(match[2]), int(match[3] or 0)
    if minutes:
        name = _PARTIAL_OFFSETS.get(f"{match[1]}{hours}:{minutes}", "")
    else:  # the zone database writes the sign the other way round
        name = f"Etc/GMT{'-' if match[1] == '+' else '+'}{hours}" if hours else "UTC"
    if name not in zone_names():
        raise UnclearPhrase(
            f'no time zone always has the offset "{match[0]}"; name a city instead',
            example="every day at 9am Berlin time",
        )
    return Zone((name,))
