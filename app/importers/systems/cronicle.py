"""Events of Cronicle: scripts and calls."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any, Final

from app.files.document import parse_json
from app.importers.files import File, documents_of
from app.importers.importer import Found, Importer, Options, each, importers, refused
from app.importers.oncalendar import YEARS, CalendarEvent, NoEvent, timing_of
from app.importers.scripts import script_of
from engine.model.document import LONG_TIMEOUT_US_MAX
from engine.model.job import CALL_TIMEOUT_US_MAX, Document
from engine.timing.parse import MANUALLY

_LINE: Final = re.compile(r"global/schedule/-?\d+ - (\{.*\})\s*")
"""A page of events in what `control.sh export` writes."""
_PLACEHOLDER: Final = re.compile(r"\[/?[a-z_]+\]")


def _read(files: Sequence[File], options: Options) -> Iterator[Found]:
    events = [one for one in _events(files, options.encoding) if one.get("title")]
    titles = {str(one.get("id")): str(one["title"]) for one in events}
    for event in events:
        yield from each(str(event["title"]), partial(_event, event, titles, options))


def _events(files: Sequence[File], encoding: str) -> Iterator[Document]:
    """The events of an export, or of an answer of the API."""
    for file in files:
        text = file.text(encoding)
        lines = map(_LINE.fullmatch, text.splitlines())
        pages = [parse_json(found[1], file.name) for found in lines if found]
        if not pages and not text.startswith("#"):
            pages = [*documents_of([file], encoding)]
        for page in (one for one in pages if isinstance(one, dict)):
            rows = page.get("items") or page.get("rows") or [page]
            yield from (one for one in rows if isinstance(one, dict))


def _event(event: Document, titles: dict[Any, str], options: Options) -> Found:
    title = str(event["title"])
    name = str(event.get("id") or title)
    timing = event.get("timing")
    timezone = str(event.get("timezone") or options.timezone)
    when: Document = {"schedule": MANUALLY, "timezone": timezone}
    shown = json.dumps(timing) if timing else ""
    if isinstance(timing, dict):
        try:
            when = timing_of(_calendar(timing), timezone) | {"dst": "both"}
        except NoEvent as error:
            hint = "schedule the days of the month, and let the script look at the day of the week"
            return refused(name, f"timing {error}", hint, shown)
    params = event.get("params") or {}
    plugin = event.get("plugin")
    does: Document | None = None
    if plugin == "shellplug" and (script := script_of(str(params.get("script") or ""))):
        run = str(script.pop("run"))
        does = options.place.target(run, script)
    elif plugin == "urlplug" and not _PLACEHOLDER.search(str(params.get("url"))):
        does = {"webhook": _call(params)}
    if does is None:
        hint = "save what it does as a program there, and run that"
        return refused(name, f"{title}: is run by {plugin}, as nothing here does", hint, shown)
    longest_us = CALL_TIMEOUT_US_MAX if "webhook" in does else LONG_TIMEOUT_US_MAX
    differs = []
    for key, ending in (("chain", "succeeded"), ("chain_error", "failed")):
        if following := event.get(key):
            other = titles.get(str(following), following)
            differs.append(f"starts {other} no more once it {ending}: let a trigger do that")
    if event.get("multiplex"):
        differs.append(f"runs once, and there on each server of {event.get('target')}")
    return Found(
        name=name,
        schedule=shown,
        document={
            "name": title,
            "description": f"{title}: {event.get('notes') or 'from Cronicle'}",
            **when,
            **does,
            "timeout": f"{min(int(event.get('timeout') or 86_400), longest_us // 1_000_000)}s",
            "concurrency": "forbid" if event.get("max_children") == 1 else "allow",
            "missed_run_policy": "execute_all" if event.get("catch_up") else "ignore",
            "retry_policy": {
                "max_attempts": int(event.get("retries") or 0) + 1,
                "initial_interval": f"{int(event.get('retry_delay') or 0) or 1}s",
                "max_interval": f"{max(60, int(event.get('retry_delay') or 0))}s",
            },
        },
        differs=tuple(differs),
        is_off=not event.get("enabled"),
    )


def _calendar(timing: Document) -> CalendarEvent:
    """Cronicle names values, and none stand for all; all parts must match, as for systemd."""

    def named(part: str, low: int, high: int) -> frozenset[int]:
        return frozenset(map(int, timing.get(part) or range(low, high + 1)))

    return CalendarEvent(
        weekdays=frozenset((day - 1) % 7 for day in named("weekdays", 0, 6)),
        years=named("years", *YEARS),
        months=named("months", 1, 12),
        days=named("days", 1, 31),
        from_end=False,
        hours=named("hours", 0, 23),
        minutes=named("minutes", 0, 59),
        seconds=frozenset({0}),
    )


def _call(params: Document) -> Document:
    pairs = (line.partition(":") for line in str(params.get("headers") or "").splitlines())
    return {
        "url": str(params.get("url") or ""),
        "method": str(params.get("method") or "GET").upper(),
        "headers": {name.strip(): value.strip() for name, _, value in pairs if name.strip()},
        "body": str(params.get("data") or ""),
    }


importers.register("cronicle")(
    Importer(
        title="Cronicle",
        things="events",
        export=("/opt/cronicle/bin/control.sh export cronicle.txt",),
        read=_read,
        runs_by="command",
        remarks=("scripts do not get Cronicle's own variables, such as JOB_ID",),
    )
)
