"""Extracts the filters from a search query like `failing nightly backups of team shop`.

Filters can be written in plain English or as `team:shop`. Words that name a team, namespace or
target become a filter only if that name exists, since "calls customers" may be meant literally.
Text in quotation marks is never a filter.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Final, cast

from app.features.search.schemas import FilterKey
from engine.core.clock import from_datetime, rfc3339, to_datetime
from engine.core.ids import Instant
from engine.model.jobs.health import Health
from engine.timing.time_ranges import PARTS_OF_DAY, START, WEEKDAY, parse_start

_NAME: Final = r"[\w][\w./@=-]*"
_NUMBERS: Final = dict(
    zip(
        ("two", "three", "four", "five", "six", "ten", "fifteen", "twenty", "thirty"),
        (2, 3, 4, 5, 6, 10, 15, 20, 30),
        strict=True,
    )
)
_PERIOD: Final = re.compile(rf"(\d{{1,4}}|{'|'.join(_NUMBERS)})? ?([mh])(?:inute|our)?s?")
_TIMESTAMP: Final = r"\d{4}-\d\d-\d\dt\d\d:\d\d(?::\d\d)?z?"
_RECENT: Final = (
    r"today|yesterday|last night|this week"
    r"|(?:the )?(?:last|past) (?:\w+ )?(?:minute|hour|day|week)s?"
)
"""The periods that need no "since". Others, such as "Friday", may be part of a job's name."""
_SIMPLE_START: Final = (
    rf"since (?:{WEEKDAY}|\d{{4}}-\d\d-\d\d)|(?:since |in |within )?(?:{_RECENT})"
)
"""A start without a time of day."""
_TIME_IN_NAME: Final = rf"(?:{'|'.join(PARTS_OF_DAY)}|noon|midday|midnight) (?!at )[a-z]"
"""A time of day that begins the keywords, as in "since Monday night batch"."""
_ROLLING: Final = re.compile(
    r"(?:(?:with)?in last|.*(?:last|past)(?= \w+s$)) (minute|hour|day|week)s?"
)
"""Phrases such as "within last week" and "the past hours", which go back by one unit."""
_CHOICES: Final = {
    "kind": ("job", "workflow", "execution", "finding", "template", "manual", "page", "action"),
    "state": ("failed", "enabled", "running", *(health.value for health in Health)),
    "rhythm": ("nightly", "hourly", "daily", "weekly", "monthly", "quarterly", "yearly"),
}
_KIND_NAMES: Final = {"execution": "run", "finding": "anomaly"}
"""The names that users see for kinds that have another name in the API."""
_KIND_PLURALS: Final = {"execution": "runs", "finding": "anomalies", "manual": "manual"}
_KINDS: Final = {
    name: kind
    for kind in _CHOICES["kind"]
    for name in (kind, f"{kind}s", _KIND_NAMES.get(kind, kind), _KIND_PLURALS.get(kind, kind))
}
FILTER_PHRASES: Final[tuple[tuple[FilterKey, str, str], ...]] = (
    ("kind", "manual", r"how (?:do|can|should|does|to)\b(?: i| we| one)?|manual|documentation"),
    ("kind", "template", "templates?"),
    ("kind", "workflow", "workflows"),
    ("kind", "finding", "findings?|anomal(?:y|ies)"),
    (
        "kind",
        "execution",
        r"executions|runs(?=\s+(?:of|for|from|in|with|since|today|yester|last)|\s*$)",
    ),
    ("kind", "job", "jobs"),
    ("state", "failing", "failing|fails|broken"),
    ("state", "failed", "failed"),
    ("state", "paused", "paused|disabled|(?:switched|turned) off"),
    ("state", "healthy", "healthy"),
    ("state", "waiting_for_approval", "(?:waiting for|awaiting) approval"),
    ("state", "enabled", "enabled"),
    ("state", "running", "(?:currently|now) running|running(?: right)? now|in progress"),
    ("rhythm", "nightly", "nightly|overnight|(?:every|each) night"),
    ("rhythm", "hourly", "hourly|(?:every|each) hour"),
    ("rhythm", "daily", "daily|(?:every|each) day"),
    ("rhythm", "weekly", "weekly|(?:every|each) week"),
    ("rhythm", "monthly", "monthly|(?:every|each) month"),
    ("rhythm", "quarterly", "quarterly|(?:every|each) quarter"),
    ("rhythm", "yearly", "yearly|annual|(?:every|each) year"),
    ("rhythm", "", r"every (?P<value>(?:\w+ )?(?:minute|hour)s?)"),
    ("namespace", "", rf"(?:in |of )?(?:the )?namespace (?P<value>{_NAME})"),
    ("namespace", "", rf"in (?:the )?(?P<value>{_NAME})(?: namespace)?"),
    ("team", "", rf"(?:of |by |from )?(?:the )?team (?P<value>{_NAME})"),
    ("team", "", rf"(?:of |by |from )?(?:the )?(?P<value>{_NAME}) team"),
    ("target", "", rf"(?:that |which |who )?(?:call|calls|calling|target) (?P<value>{_NAME})"),
    ("since", "", f"(?P<value>{_SIMPLE_START})(?= {_TIME_IN_NAME})"),
    ("since", "", f"since (?P<value>{_TIMESTAMP}|{START})"),
    ("since", "", f"(?P<value>(?:in |within )?(?={_RECENT}){START})"),
    ("since", "", f"(?P<value>{_SIMPLE_START})"),
)
"""Filter phrases as (key, fixed value or "", pattern). The first match for a key wins."""
_MUST_EXIST: Final = frozenset({"namespace", "team", "target"})
"""Filter keys that are recognized in plain English only if the named value exists."""
_EXPLICIT_FILTER: Final = re.compile(
    r'(?<!\S)(kind|state|rhythm|namespace|team|tag|target|since):("[^"]*"|\S+)', re.IGNORECASE
)
_PHRASE_PATTERNS: Final = [
    (key, value, re.compile(rf"(?<![\w./:=-])(?:{phrase})(?![\w/:=-]|\.\w)", re.IGNORECASE))
    for key, value, phrase in FILTER_PHRASES
]
_QUOTED: Final = re.compile(r'"[^"]*"')


@dataclass(frozen=True, slots=True)
class Filter:
    """One filter in a search query.

    Attributes:
        key: what the filter restricts.
        value: the required value, as it would be written in `key:value`.
        span: the filter's start and end offsets in the query.
    """

    key: FilterKey
    value: str
    span: tuple[int, int]

    @property
    def text(self) -> str:
        """The filter's display text, such as "every 5m" or "team shop"."""
        if self.key == "since":
            return f"since {self.value[:16].replace('T', ' ')} UTC"
        if self.key == "kind":
            return _KIND_PLURALS.get(self.value, f"{self.value}s")
        if self.key == "rhythm" and self.value not in _CHOICES["rhythm"]:
            return f"every {self.value}"
        return self.value if self.key in _CHOICES else f"{self.key} {self.value}"


@dataclass(frozen=True, slots=True)
class SearchQuery:
    """A parsed search query.

    Attributes:
        question: the query as it was typed.
        filters: the filters, in the order in which they appear.
        search_text: the query without its filters.
        name: like `search_text`, but keeping plain-English filters, which may be part of a name.
        hints: why a `key:value` in the query is not used as a filter.
    """

    question: str
    filters: tuple[Filter, ...]
    search_text: str
    name: str
    hints: tuple[str, ...] = ()

    def value(self, key: str) -> str:
        """Return the value of the query's filter with this key, or "" if there is none."""
        return next(
            (query_filter.value for query_filter in self.filters if query_filter.key == key), ""
        )

    def without(self, query_filter: Filter) -> str:
        """Return the query text with one filter removed."""
        start, end = query_filter.span
        return " ".join(f"{self.question[:start]} {self.question[end:]}".split())


NameExists = Callable[[str, str], bool]
"""Callback that returns whether the caller can see a name, such as `("team", "shop")`."""


def parse_search_query(question: str, known: NameExists, now_us: Instant) -> SearchQuery:
    """Parse a search query into filters and keywords. "Yesterday" is relative to `now_us`."""
    by_key: dict[str, Filter] = {}
    text, hints = question, list[str]()
    for match in _EXPLICIT_FILTER.finditer(question):
        key = cast(FilterKey, match[1].lower())
        value = _normalize_value(key, match[2].strip('"').lower(), now_us)
        if value and key not in by_key:
            by_key[key] = Filter(key, value, match.span())
            text = _blank(text, match)
        else:
            reason = f"use only one {key} filter" if value else _valid_values(key)
            hints.append(f"{match[0]} was searched as text, not as a filter; {reason}")
    name = text
    spoken = _QUOTED.sub(lambda quoted: "\0" * len(quoted[0]), text)
    for key, value, pattern in _PHRASE_PATTERNS:
        for match in pattern.finditer(spoken) if key not in by_key else ():
            filter_value = value or _normalize_value(key, match["value"].lower(), now_us)
            if filter_value and (key not in _MUST_EXIST or known(key, filter_value)):
                by_key[key] = Filter(key, filter_value, match.span())
                spoken, text = _blank(spoken, match), _blank(text, match)
                name = _blank(name, match) if key == "kind" else name
                break
    filters = sorted(by_key.values(), key=lambda query_filter: query_filter.span)
    text, name = " ".join(text.split()), " ".join(name.split())
    return SearchQuery(question, tuple(filters), text, name, tuple(hints))


def _valid_values(key: str) -> str:
    if key in _CHOICES:
        return f"use one of {', '.join(_KIND_NAMES.get(value, value) for value in _CHOICES[key])}"
    return "use a date such as since:2027-01-31" if key == "since" else "give it a value"


def _normalize_value(key: str, text: str, now_us: Instant) -> str:
    """Normalize a filter value to its `key:value` form, or return "" if it is invalid."""
    if key == "since":
        return rfc3339(_parse_since(text, now_us)) or ""
    if key == "kind":
        return _KINDS.get(text, "")
    if key in _CHOICES and text in _CHOICES[key]:
        return text
    if key == "rhythm" and (match := _PERIOD.fullmatch(text)):
        count = match[1] or "1"
        return f"{_NUMBERS.get(count, count)}{match[2]}"
    return "" if key in _CHOICES else text


def _parse_since(text: str, now_us: Instant) -> Instant | None:
    """Return the start of an ISO time or an English period, in UTC, or None if it is neither."""
    with suppress(ValueError):
        start = datetime.fromisoformat(text.upper())
        return from_datetime(start if start.tzinfo else start.replace(tzinfo=UTC))
    with suppress(ValueError, OverflowError):
        rolling = _ROLLING.fullmatch(text)
        period = f"past {rolling[1]}" if rolling else re.sub(r"^(?:since|in|within) ", "", text)
        return from_datetime(parse_start(period, to_datetime(now_us)))
    return None


def _blank(text: str, match: re.Match[str]) -> str:
    return text[: match.start()] + " " * len(match[0]) + text[match.end() :]
