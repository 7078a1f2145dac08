"""The time range of a page: its one control, and its form in the URL.

`since` is a duration before now such as `24h`, the current `week`, `month` or `year`, a period such
as `previous-month`, `all`, or a time. `until` is a time, and is left out for a range that follows
the current time.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, date, datetime, time, timedelta
from typing import Final
from zoneinfo import ZoneInfo

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import clock, exact_time, format_time_range, plain
from app.console.widgets.moments import HELP
from engine.core.clock import SystemClock, from_datetime, rfc3339, to_datetime
from engine.core.durations import parse_duration
from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.job import PREVIOUS_PERIODS
from engine.timing.moments import is_day, parse_moment
from engine.timing.time_ranges import previous_period, start_of

SINCE: Final = "since"
UNTIL: Final = "until"
ALL_TIME: Final = "all"
PRESETS: Final = {
    "15m": "Last 15 minutes",
    "1h": "Last hour",
    "6h": "Last 6 hours",
    "24h": "Last 24 hours",
    "7d": "Last 7 days",
    "30d": "Last 30 days",
    "60d": "Last 60 days",
    "90d": "Last 90 days",
    "week": "This week",
    "month": "This month",
    "year": "This year",
    **{name: name.replace("-", " ").capitalize() for name in PREVIOUS_PERIODS},
    ALL_TIME: "All time",
}
CALENDAR_PRESETS: Final = ("week", "month", "year")
RECENT_PRESETS: Final = ("15m", "1h", "6h", "24h", "7d", "30d", "90d")
DAY_PRESETS: Final = ("7d", "30d", "90d", *CALENDAR_PRESETS)
"""The presets of a page that counts by day."""
_LATEST_US: Final = from_datetime(datetime(2400, 1, 1, tzinfo=UTC))
_MENU: Final = "time_range"
_SHOWN: Final = "_shown_time_range"


@dataclass(frozen=True, slots=True)
class TimeRange:
    """A period that ends at `end`, and begins at `start` or else with the first record.

    Attributes:
        preset: `since` if it is relative to now, such as "24h" or "all", and otherwise "".
        is_live: whether the range follows the current time, which `end` then holds.
        zone: the time zone in which its days begin.
    """

    start: datetime | None
    end: datetime
    preset: str = ""
    is_live: bool = False
    zone: str = "UTC"

    @classmethod
    def parse(cls, since: str, until: str = "", zone: str = "UTC") -> TimeRange:
        """Parse the two ends of a range, as they are typed or written in the URL.

        Raises:
            InvalidDocument: an end is not a time, or the range is empty.
        """
        end = _parse_time(until or "now", zone)
        start, preset = None, "" if until else since
        if since in PREVIOUS_PERIODS:
            return cls(*previous_period(since, end.astimezone(ZoneInfo(zone))), preset, zone=zone)
        if since in CALENDAR_PRESETS:
            start = start_of(end.astimezone(ZoneInfo(zone)), since).astimezone(UTC)
        elif since != ALL_TIME:
            try:
                start = max(end - timedelta(microseconds=parse_duration(since)), to_datetime(0))
            except InvalidDocument:
                start, preset = _parse_time(since, zone), ""
        if start and start >= end:
            raise InvalidDocument([Problem(SINCE, "the range ends before it begins", "")])
        return cls(start, end, preset, is_live=not until, zone=zone)

    @classmethod
    def of_days(cls, first: date, last: date, zone: str) -> TimeRange:
        """Return the range from the start of one day to the end of another."""
        start, end = (
            datetime.combine(day, time(), ZoneInfo(zone)).astimezone(UTC)
            for day in (first, last + timedelta(days=1))
        )
        return cls(start, end, zone=zone)

    @property
    def since(self) -> str | None:
        """The start in RFC 3339, or None if there is none."""
        return rfc3339(from_datetime(self.start)) if self.start else None

    @property
    def until(self) -> str | None:
        """The end in RFC 3339, or None if the range follows the current time."""
        return None if self.is_live else rfc3339(from_datetime(self.end))

    @property
    def is_rolling(self) -> bool:
        """Whether the range is a duration before now, so that its start moves too."""
        return self.preset not in ("", ALL_TIME, *CALENDAR_PRESETS, *PREVIOUS_PERIODS)

    @property
    def length(self) -> timedelta:
        """The length of the range."""
        return self.end - (self.start or to_datetime(0))

    @property
    def window(self) -> str:
        """The length as the API's `window` parameter."""
        exact = f"{self.length // timedelta(milliseconds=1)}ms"
        return self.preset if self.is_rolling else exact

    @property
    def days(self) -> tuple[date, date]:
        """The first and the last day. "Last 7 days" are today and the six days before it."""
        start, last = (
            moment.astimezone(ZoneInfo(self.zone)).date()
            for moment in (self.end - self.length, self.end - timedelta.resolution)
        )
        if self.is_rolling:
            start = last - timedelta(days=max(self.length.days - 1, 0))
        return start, last

    @property
    def params(self) -> dict[str, str]:
        """The URL parameters that open this range on any page."""
        since = self.preset or self.since or ALL_TIME
        return {SINCE: since} | ({UNTIL: self.until} if self.until and not self.preset else {})

    @property
    def recurring_span(self) -> str:
        """The `span` of a scheduled report that covers a period like this one each time."""
        for name in PREVIOUS_PERIODS:
            ends = previous_period(name, self.end.astimezone(ZoneInfo(self.zone)))
            if ends == (self.start, self.end) or name == f"previous-{self.preset}":
                return name
        return f"{max(round(self.length / timedelta(days=1)), 1)}d"

    def current(self) -> TimeRange:
        """Return the range as of now, for a fragment that is redrawn without its page."""
        return TimeRange.parse(**self.params, zone=self.zone)

    def without_today(self) -> TimeRange:
        """Return as many whole days as a rolling range has, ending at the last midnight."""
        first, last = (day - timedelta(days=1) for day in self.days)
        return TimeRange.of_days(first, last, self.zone)

    def label(self, zone: str) -> str:
        """Describe the range, as in "Last 24 hours"."""
        if self.preset:
            return PRESETS.get(self.preset, f"Last {self.preset}")
        if self.since and self.until:
            return format_time_range(self.since, self.until, zone)
        ends = ("Since", self.since) if self.since else ("Until", self.until)
        return f"{ends[0]} {clock(ends[1], zone)}"


def time_range_control(
    console: Console,
    default: str,
    *,
    all_time: bool = False,
    presets: Sequence[str] = RECENT_PRESETS,
) -> TimeRange:
    """Show the control for a page's time range, and return the range in the URL.

    Args:
        console: the context of the current page run.
        default: the preset that applies if the URL has no range.
        all_time: whether the page can show a range without a start.
        presets: the keys of `PRESETS` to offer, besides the previous calendar periods.
    """
    since, until = _range_in_url()
    try:
        chosen = _parse(since or default, until, console.zone, all_time=all_time)
    except InvalidDocument as error:
        chosen = TimeRange.parse(default, zone=console.zone)
        reason = plain(error.problems[0].reason)
        st.markdown(f":red[The link's time range is ignored: {reason}.]", width="content")
    st.session_state[_SHOWN] = chosen
    label = chosen.label(console.zone)
    with st.popover(label, icon=":material/date_range:", key=_MENU, on_change="rerun"):
        left, custom = st.columns([2, 3])
        menu = left.container(gap=None)
        for preset in (*presets, *PREVIOUS_PERIODS, *([ALL_TIME] if all_time else [])):
            menu.button(PRESETS[preset], type="tertiary", on_click=_choose, args=({SINCE: preset},))
        with custom:
            _custom_range(chosen, console.zone, all_time=all_time)
    return chosen


def shown_range() -> TimeRange | None:
    """Return the range of the control that was last shown."""
    return st.session_state.get(_SHOWN)


def show_range(params: dict[str, str]) -> None:
    """Replace the range in the URL, for example after zooming. The caller then reruns the page."""
    st.query_params.pop(UNTIL, None)
    st.query_params.update(params)


def _range_in_url() -> tuple[str, str]:
    return st.query_params.get(SINCE, "").strip(), st.query_params.get(UNTIL, "").strip()


def _parse_time(text: str, zone: str) -> datetime:
    instant = parse_moment(text, zone, SystemClock().now_us())
    if not 0 <= instant < _LATEST_US:
        raise InvalidDocument([Problem(SINCE, "a time must be between 1970 and 2399", "")])
    return to_datetime(instant)


def _parse(since: str, until: str, zone: str, *, all_time: bool) -> TimeRange:
    if since == ALL_TIME and not all_time:
        raise InvalidDocument([Problem(SINCE, "this page needs a start time", "")])
    return TimeRange.parse(since, until, zone)


def _choose(params: dict[str, str]) -> None:
    show_range(params)
    st.session_state[_MENU] = False


def _custom_range(chosen: TimeRange, zone: str, *, all_time: bool) -> None:
    """Show fields for both ends. Typed times are stored in UTC, so that a link is exact."""
    name = f"time_range_{chosen.params}"
    ends = {"From": None if chosen.preset and chosen.is_live else chosen.since, "To": chosen.until}

    def apply() -> None:
        since, until = (st.session_state[f"{name}_{label}"].strip() for label in ends)
        try:
            if is_day(until):  # the range includes that day
                last = _parse_time(until, zone).astimezone(ZoneInfo(zone)).date()
                until = str(last + timedelta(days=1))
            _choose(_parse(since or ALL_TIME, until, zone, all_time=all_time).params)
        except InvalidDocument as error:
            st.session_state[f"{name}_error"] = error.problems[0].reason

    with st.form(name, border=False):
        for (label, end), example in zip(ends.items(), ("yesterday 22:00", "now"), strict=True):
            value, hint = exact_time(end, zone) if end else "", HELP.format(zone=zone)
            st.text_input(label, value, placeholder=example, help=hint, key=f"{name}_{label}")
        if reason := st.session_state.pop(f"{name}_error", ""):
            st.markdown(f":red[{plain(reason)}]")
        st.form_submit_button("Apply range", on_click=apply)
