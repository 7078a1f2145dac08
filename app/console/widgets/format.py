"""Values as people read them. Pure: text in, text out."""

from __future__ import annotations

import re
from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any, Final
from zoneinfo import ZoneInfo

from analytics.charts.clock import moment

_BADGES: Final = {
    "success": "green",
    "reused": "green",
    "failed": "red",
    "failing": "red",
    "late": "orange",
    "running": "blue",
    "skipped": "violet",
    "unknown": "orange",
}
_MARKS: Final = re.compile(r"([\\`*_{}\[\]()<>#+\-.!|~$:])")
_MOMENT: Final = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z")
_OVERLAP: Final = re.compile(r"concurrency: execution \S+ is still open")
_STEPS: Final = ((86_400, "d"), (3_600, "h"), (60, "min"), (1, "s"))


def plain(text: str | None) -> str:
    r"""Text that others wrote, as itself: no Markdown in it takes effect.

    A job's description or a target's error could otherwise draw links, or images that are fetched.

    >>> plain("![x](http://a/b) *hi*")
    '\\!\\[x\\]\\(http\\://a/b\\) \\*hi\\*'
    """
    return _MARKS.sub(r"\\\1", " ".join((text or "").split()))


def clock(text: str | None, zone: str = "UTC") -> str:
    """A moment in a zone, to the second; a dash where there is none.

    >>> clock("2026-11-25T14:30:00Z", "Europe/Berlin")
    '2026-11-25 15:30:00'
    """
    at = moment(text)
    return at.astimezone(ZoneInfo(zone)).strftime("%Y-%m-%d %H:%M:%S") if at else "–"


def on_clock(words: str, zone: str) -> str:
    """A sentence of the node's, the moments in it on this clock.

    >>> on_clock("paused by ann until 2026-11-25T14:30:00.5Z", "Europe/Berlin")
    'paused by ann until 2026-11-25 15:30:00'
    """
    return _MOMENT.sub(lambda found: clock(found[0], zone), words)


def cause(run: Mapping[str, Any], zone: str) -> str:
    """Why a run ended as it did, as a cell of a table shows it: what matters first, no ids.

    >>> cause({"status": "failed", "error": "HTTP 503", "reason": "2 attempts failed"}, "UTC")
    'HTTP 503'
    >>> cause({"status": "skipped", "error": "", "reason": "paused by ann"}, "UTC")
    'paused by ann'
    >>> label = {"experiment": "shop/slow", "effect": "delay"}
    >>> cause({"status": "success", "error": "", "reason": "", "injected": label}, "UTC")
    'delayed by experiment shop/slow'
    """
    said = run["error"] if run["status"] == "failed" else run["reason"]
    text = on_clock(without_ids(said or run["reason"] or run["error"]), zone)
    return " · ".join(filter(None, (injected(run), text)))


def injected(run: Mapping[str, Any]) -> str:
    """What an experiment did to a run or an attempt; empty if nothing."""
    label = run.get("injected")  # older nodes do not report it
    if not label:
        return ""
    verb = "injected" if label["effect"] == "failure" else "delayed"
    return f"{verb} by experiment {label['experiment']}"


def without_ids(reason: str) -> str:
    """Why something was skipped, for people.

    >>> without_ids("one fire time: concurrency: execution exe_1a is still open")
    'one fire time: the run before was still open'
    """
    return _OVERLAP.sub("the run before was still open", reason)


def stretch(since: str, until: str, zone: str) -> str:
    """From one moment to another in a zone, the day said once where it is one.

    >>> stretch("2026-11-25T14:30:00Z", "2026-11-25T15:00:00Z", "UTC")
    'Wed 25 Nov 2026, 14:30 – 15:00'
    """
    begin, end = (
        datetime.fromisoformat(text).astimezone(ZoneInfo(zone)) for text in (since, until)
    )
    time = "%H:%M" if (end - begin).total_seconds() >= 600 else "%H:%M:%S"
    day = "%a %-d %b %Y, "
    last = f"{end:{time}}" if begin.date() == end.date() else f"{end:{day + time}}"
    return f"{begin:{day + time}} – {last}"


def fire_times(fires: list[dict[str, str]], zone: str, viewer: str) -> dict[str, list[str]]:
    """Columns of coming fire times: in the job's zone and in the viewer's if that is another.

    Where a start is drawn in a window, or a pause or policy holds one, it has a column of its own.

    Lists, not a mapping from one to the other: in the hour that a zone repeats in autumn two fires
    read alike.
    """
    columns = {f"in {zone}": [clock(fire["utc"], zone) for fire in fires]}
    if viewer != zone:
        columns[f"yours, {viewer}"] = [clock(fire["utc"], viewer) for fire in fires]
    if any(fire.get("start") not in (None, fire["utc"]) for fire in fires):
        columns["starts" if viewer == zone else "starts, yours"] = [
            clock(fire["start"], viewer) for fire in fires
        ]
    if any(fire.get("held") for fire in fires):
        columns["will not run"] = [fire["held"] for fire in fires]
    return columns


def ago(text: str | None, now: datetime) -> str:
    """How long before (or after) `now`, roughly.

    >>> ago("2026-11-25T14:30:00Z", datetime(2026, 11, 25, 14, 32, 5, tzinfo=UTC))
    '2 min ago'
    """
    at = moment(text)
    if at is None:
        return "–"
    seconds = (now.astimezone(UTC) - at).total_seconds()
    for size, unit in _STEPS:
        if abs(seconds) >= size:
            count = f"{int(abs(seconds) // size)} {unit}"
            return f"{count} ago" if seconds > 0 else f"in {count}"
    return "now"


def counted(count: int, what: str) -> str:
    """So many of something that a plain s makes many.

    >>> counted(1, "run"), counted(2160, "run")
    ('1 run', '2,160 runs')
    """
    return f"{count:,} {what}{'' if count == 1 else 's'}"


def percent(share: float | None) -> str:
    """A share of 1.

    >>> percent(0.9925), percent(None)
    ('99.2%', '–')
    """
    if share is None:
        return "–"
    return (
        "100%" if share == 1 else f"{share * 100 - 0.05:.1f}%" if share > 0.999 else f"{share:.1%}"
    )


def status_badge(status: str | None) -> str:
    """A status as a coloured word, in Markdown."""
    word = status or "none"
    return f":{_BADGES.get(word, 'gray')}-badge[{word}]"
