"""Pure functions that format values for display in the console."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from datetime import UTC, date, datetime
from typing import Any, Final
from zoneinfo import ZoneInfo

from analytics.charts.clock import moment
from analytics.charts.colors import STATUS_COLOR

HEALTH_COLORS: Final = {
    "healthy": "green",
    "failing": "red",
    "missed": "pink",
    "waiting for approval": "blue",
    "paused": "orange",
    "disabled": "gray",
}
_BADGES: Final = {
    **HEALTH_COLORS,
    "success": "green",
    "reused": "green",
    "done": "green",
    "failed": "red",
    "late": "orange",
    "waiting": "orange",
    "running": "blue",
    "skipped": "violet",
    "cancelled": "yellow",
    "unknown": "orange",
    "open": "red",
    "acknowledged": "orange",
    "resolved": "green",
}
_MARKDOWN_CHARACTERS: Final = re.compile(r"([\\`*_{}\[\]()<>#+\-.!|~$:])")
_TIMESTAMP: Final = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z")

_NEAR_DAYS: Final = {-1: "yesterday", 0: "today", 1: "tomorrow"}
_TIME_UNITS: Final = ((86_400, "d"), (3_600, "h"), (60, "min"), (1, "s"))


def plain(text: str | None) -> str:
    r"""Escape the Markdown in untrusted text, so that the text is shown literally.

    Otherwise a job's description or a target's error could insert links or load images.

    >>> plain("![x](http://a/b) *hi*")
    '\\!\\[x\\]\\(http\\://a/b\\) \\*hi\\*'
    """
    return _MARKDOWN_CHARACTERS.sub(r"\\\1", " ".join((text or "").split()))


def code_span(text: str) -> str:
    """Return untrusted text as Markdown code, whatever backticks it contains.

    >>> code_span("no `day`")
    '`` no `day` ``'
    """
    fence = "`" * (1 + max(map(len, re.findall("`+", text)), default=0))
    return f"{fence} {' '.join(text.split())} {fence}"


def health_label(job: Mapping[str, Any]) -> str:
    """Return a job's health in words."""
    return str(job.get("health", "")).replace("_", " ")


def manual_link(topic: str, label: str = "See the manual") -> str:
    """Return a Markdown link to a page or section of the manual."""
    return f"[{label}](manual?topic={topic.replace('#', '&section=')})"


def clock(text: str | None, zone: str = "UTC", now: datetime | None = None) -> str:
    """Format a timestamp for people, with seconds if it has any. Return a dash if there is none.

    >>> now = datetime(2027, 1, 2, 9, tzinfo=UTC)
    >>> [clock(f"{day}T07:30Z", "UTC", now) for day in ("2027-01-02", "2027-01-04", "2026-12-31")]
    ['07:30 today', 'Mon 4 Jan, 07:30', 'Thu 31 Dec 2026, 07:30']
    """
    if not text:
        return "–"
    day, time = local_time(text, zone).date(), time_of_day(text, zone)
    today = (now or display_now()).astimezone(ZoneInfo(zone)).date()
    if near_day := _NEAR_DAYS.get((day - today).days):
        return f"{time} {near_day}"
    year = "" if day.year == today.year else f" {day.year}"
    return f"{short_day(day)}{year}, {time}"


def exact_time(text: str | None, zone: str = "UTC") -> str:
    """Format a timestamp in full, for a tooltip or a field. Return a dash if there is none.

    >>> exact_time("2026-11-25T14:30:00Z", "Europe/Berlin")
    '2026-11-25 15:30:00'
    """
    instant = moment(text)
    return instant.astimezone(ZoneInfo(zone)).strftime("%Y-%m-%d %H:%M:%S") if instant else "–"


def local_time(text: str, zone: str) -> datetime:
    """Return a timestamp as a date and time in a time zone."""
    return datetime.fromisoformat(text).astimezone(ZoneInfo(zone))


def time_of_day(text: str, zone: str) -> str:
    """Format a timestamp whose day is known, with seconds if it has any.

    >>> time_of_day("2026-11-25T14:30:00Z", "UTC"), time_of_day("2026-11-25T14:30:05Z", "UTC")
    ('14:30', '14:30:05')
    """
    local = local_time(text, zone)
    return f"{local:%H:%M:%S}" if local.second else f"{local:%H:%M}"


def short_day(day: date) -> str:
    """Format a recent date.

    >>> short_day(date(2027, 1, 1))
    'Fri 1 Jan'
    """
    return f"{day:%a %-d %b}"


def display_now() -> datetime:
    """Return the current time, for words such as "2 min ago"."""
    return datetime.now(UTC)  # noqa: TID251  # only for display


def localize_timestamps(message: str, zone: str) -> str:
    """Convert the timestamps in a message from the node to the given time zone.

    >>> localize_timestamps("paused by ann until 2026-11-25T14:30:00.5Z", "Europe/Berlin")
    'paused by ann until Wed 25 Nov 2026, 15:30'
    """
    return _TIMESTAMP.sub(lambda match: clock(match[0], zone), message)


def cause(run: Mapping[str, Any], zone: str) -> str:
    """Return the main reason for a run's outcome, without IDs, for use in a table cell.

    >>> cause({"status": "failed", "error": "HTTP 503", "reason": "2 attempts failed"}, "UTC")
    'HTTP 503'
    >>> cause({"status": "skipped", "error": "", "reason": "paused by ann"}, "UTC")
    'paused by ann'
    >>> cause({"status": "skipped", "reason": "exe_1a is open", "reason_code": "overlap"}, "UTC")
    'the run before was still open'
    >>> label = {"experiment": "shop/slow", "effect": "delay"}
    >>> cause({"status": "success", "error": "", "reason": "", "injected": label}, "UTC")
    'delayed by experiment shop/slow'
    """
    detail = run["error"] if run["status"] == "failed" else run["reason"]
    if run["status"] == "skipped" and run.get("reason_code") in ("overlap", "overrun"):
        detail = "the run before was still open"
    text = localize_timestamps(detail or run["reason"] or run["error"], zone)
    return " · ".join(filter(None, (injected(run), text)))


def injected(run: Mapping[str, Any]) -> str:
    """Describe what a chaos experiment did to a run or an attempt; "" if nothing."""
    label = run.get("injected")
    if not label:
        return ""
    verb = "injected" if label["effect"] == "failure" else "delayed"
    return f"{verb} by experiment {label['experiment']}"


def full_reason(run: Mapping[str, Any]) -> str:
    """Return a run's reason. After a single failed attempt, it starts at the run's error.

    >>> run = {"status": "failed", "attempts": 1, "error": "HTTP 404"}
    >>> full_reason(run | {"reason": "it failed with HTTP 404; not tried again"})
    'HTTP 404; not tried again'
    """
    reason, error = str(run["reason"] or ""), run.get("error")
    is_single = run["status"] == "failed" and run.get("attempts") == 1
    return reason[reason.index(error) :] if is_single and error and error in reason else reason


def format_time_range(since: str, until: str, zone: str) -> str:
    """Format a time range in a time zone, giving the date only once if it is the same.

    >>> format_time_range("2026-11-25T14:30:00Z", "2026-11-25T15:00:00Z", "UTC")
    'Wed 25 Nov 2026, 14:30 – 15:00'
    """
    begin, end = (
        datetime.fromisoformat(text).astimezone(ZoneInfo(zone)) for text in (since, until)
    )
    time = "%H:%M" if (end - begin).total_seconds() >= 600 else "%H:%M:%S"
    day = "%a %-d %b %Y, "
    last = f"{end:{time}}" if begin.date() == end.date() else f"{end:{day + time}}"
    return f"{begin:{day + time}} – {last}"


def fire_times(fires: Sequence[Mapping[str, Any]], zone: str, viewer: str) -> dict[str, list[str]]:
    """Return table columns of upcoming fire times, in the job's and the user's time zones.

    The user's zone is left out if it is the same as the job's. Extra columns show start times that
    are randomized within a window, and fire times that a pause or policy blocks. The columns are
    lists rather than a mapping, because two fire times look the same in the hour that repeats when
    daylight saving time ends.
    """
    columns = {f"in {zone}": [clock(fire["utc"], zone) for fire in fires]}
    if viewer != zone:
        columns[f"your time, {viewer}"] = [clock(fire["utc"], viewer) for fire in fires]
    if any(fire.get("start") not in (None, fire["utc"]) for fire in fires):
        columns["starts" if viewer == zone else "starts, your time"] = [
            clock(fire["start"], viewer) for fire in fires
        ]
    if any(fire.get("held") for fire in fires):
        columns["will not run"] = [fire["held"] for fire in fires]
    return columns


def ago(text: str | None, now: datetime) -> str:
    """Format a timestamp as an approximate time before or after `now`.

    >>> ago("2026-11-25T14:30:00Z", datetime(2026, 11, 25, 14, 32, 5, tzinfo=UTC))
    '2 min ago'
    """
    instant = moment(text)
    if instant is None:
        return "–"
    seconds = (now.astimezone(UTC) - instant).total_seconds()
    for size, unit in _TIME_UNITS:
        if abs(seconds) >= size:
            count = f"{int(abs(seconds) // size)} {unit}"
            return f"{count} ago" if seconds > 0 else f"in {count}"
    return "now"


def percent(share: float | None) -> str:
    """Format a fraction between 0 and 1 as a percentage.

    >>> percent(0.9925), percent(None)
    ('99.2%', '–')
    """
    if share is None:
        return "–"
    return (
        "100%" if share == 1 else f"{share * 100 - 0.05:.1f}%" if share > 0.999 else f"{share:.1%}"
    )


def signed_percent(change: float) -> str:
    """Format a relative change with its sign.

    >>> signed_percent(0.55)
    '+55%'
    """
    return f"{change:+,.0%}".replace("-", "\N{MINUS SIGN}")


def status_badge(label: str | None, color: str = "") -> str:
    """Return the Markdown for the `badge` of a table, by default in the colour of its status.

    >>> status_badge("failed"), status_badge("paused", "blue")
    (':red-badge[failed]', ':blue-badge[paused]')
    """
    label = label or "none"
    color, text = color or status_color(label), plain(label)
    if color == "green":
        return f":small[:green[●]] :gray[{text}]"
    if color == "pink":  # Streamlit has no badge of this colour
        return f':small[:color[{text}]{{background="{STATUS_COLOR["missed"]}40"}}]'
    return f":{color}-badge[{text}]"


def status_color(status: str) -> str:
    """Return the colour of a run's status, a job's health or an incident's state."""
    return _BADGES.get(status, "gray")
