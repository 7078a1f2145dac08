"""Imports Cronicle events that run scripts or send HTTP requests."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any, Final

from app.features.imports.importers.files import ImportFile, documents_of
from app.features.imports.importers.importer import (
    Importer,
    ImportOptions,
    SourceJob,
    convert_or_refuse,
    importers,
    refused_job,
)
from app.features.imports.importers.oncalendar import (
    YEARS,
    CalendarEvent,
    CalendarEventError,
    timing_of,
)
from app.features.imports.importers.scripts import script_of
from app.formats.document import parse_json
from engine.model.jobs.document import LONG_TIMEOUT_US_MAX
from engine.model.jobs.job import CALL_TIMEOUT_US_MAX, Document
from engine.timing.parse import MANUALLY

_LINE: Final = re.compile(r"global/schedule/-?\d+ - (\{.*\})\s*")
"""Matches one page of events in the output of `control.sh export`."""
_PLACEHOLDER: Final = re.compile(r"\[/?[a-z_]+\]")


def _read(files: Sequence[ImportFile], options: ImportOptions) -> Iterator[SourceJob]:
    events = [entry for entry in _events(files, options.encoding) if entry.get("title")]
    titles = {str(entry.get("id")): str(entry["title"]) for entry in events}
    for event in events:
        yield from convert_or_refuse(
            str(event["title"]), partial(_convert_event, event, titles, options)
        )


def _events(files: Sequence[ImportFile], encoding: str) -> Iterator[Document]:
    """Yield the events in a Cronicle export file or API response."""
    for file in files:
        text = file.text(encoding)
        lines = map(_LINE.fullmatch, text.splitlines())
        pages = [parse_json(match[1], file.name) for match in lines if match]
        if not pages and not text.startswith("#"):
            pages = [*documents_of([file], encoding)]
        for page in (entry for entry in pages if isinstance(entry, dict)):
            rows = page.get("items") or page.get("rows") or [page]
            yield from (row for row in rows if isinstance(row, dict))


def _convert_event(event: Document, titles: dict[Any, str], options: ImportOptions) -> SourceJob:
    title = str(event["title"])
    name = str(event.get("id") or title)
    timing = event.get("timing")
    timezone = str(event.get("timezone") or options.timezone)
    schedule_fields: Document = {"schedule": MANUALLY, "timezone": timezone}
    timing_text = json.dumps(timing) if timing else ""
    if isinstance(timing, dict):
        try:
            schedule_fields = timing_of(_calendar(timing), timezone) | {"dst": "both"}
        except CalendarEventError as error:
            hint = (
                "schedule only the days of the month, and check the day of the week in the script"
            )
            return refused_job(name, f"timing {error}", hint, timing_text)
    params = event.get("params") or {}
    plugin = event.get("plugin")
    does: Document | None = None
    if plugin == "shellplug" and (script := script_of(str(params.get("script") or ""))):
        run = str(script.pop("run"))
        does = options.place.target(run, script)
    elif plugin == "urlplug" and not _PLACEHOLDER.search(str(params.get("url"))):
        does = {"webhook": _webhook(params)}
    if does is None:
        hint = "save the event's work as a program on that server, and run it as a command"
        return refused_job(
            name,
            f"{title}: uses {plugin} in a way that Chronos has no equivalent for",
            hint,
            timing_text,
        )
    longest_us = CALL_TIMEOUT_US_MAX if "webhook" in does else LONG_TIMEOUT_US_MAX
    differs = []
    for key, ending in (("chain", "succeeded"), ("chain_error", "failed")):
        if following := event.get(key):
            chained_title = titles.get(str(following), following)
            differs.append(
                f"no longer starts {chained_title} after it has {ending}: add a trigger for that"
            )
    if event.get("multiplex"):
        differs.append(
            f"runs once, whereas Cronicle runs it on every server of {event.get('target')}"
        )
    return SourceJob(
        name=name,
        schedule=timing_text,
        document={
            "name": title,
            "description": f"{title}: {event.get('notes') or 'from Cronicle'}",
            **schedule_fields,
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
    """Convert a Cronicle timing to a calendar event.

    An omitted part means all values. All parts must match, as in systemd.
    """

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


def _webhook(params: Document) -> Document:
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
        remarks=("scripts do not receive Cronicle's own variables, such as JOB_ID",),
    )
)
