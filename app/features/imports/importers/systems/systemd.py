"""Imports systemd timers as jobs that start the same unit on the same machine."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Sequence
from dataclasses import fields, replace
from functools import partial
from typing import Final

from app.features.imports.importers.delays import window_of
from app.features.imports.importers.files import ImportFile
from app.features.imports.importers.importer import (
    Importer,
    ImportOptions,
    SourceJob,
    convert_or_refuse,
    importers,
    refused_job,
)
from app.features.imports.importers.oncalendar import (
    CalendarEvent,
    CalendarEventError,
    parse_calendar_event,
    timing_of,
)
from app.features.imports.importers.systemd_units import Unit, span_to_duration, span_us, units_of
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant
from engine.model.jobs.job import Document
from engine.timing.parse import Timing

_TIMER: Final = "Timer"
_REPEATED: Final = {
    "OnUnitActiveSec": "after its last start",
    "OnUnitInactiveSec": "after it last ended",
}
_ONCE: Final = ("OnBootSec", "OnStartupSec", "OnActiveSec", "OnClockChange", "OnTimezoneChange")


def _read(files: Sequence[ImportFile], options: ImportOptions) -> Iterator[SourceJob]:
    units = units_of(files, options.encoding)
    for name, timer in units.items():
        if name.endswith(".timer"):
            yield from convert_or_refuse(name, partial(_convert_timer, name, timer, units, options))


def _convert_timer(
    name: str, timer: Unit, units: dict[str, Unit], options: ImportOptions
) -> Iterator[SourceJob]:
    """Yield the jobs for a timer: one, unless its events do not fit a single schedule."""
    unit = timer.last(_TIMER, "Unit") or name.removesuffix(".timer") + ".service"
    events = timer.all(_TIMER, "OnCalendar")
    repeated = [key for key in _REPEATED if timer.last(_TIMER, key)]
    schedule_text = " / ".join([*events, *(f"{key}={timer.last(_TIMER, key)}" for key in repeated)])
    if "@." in name:
        hint = "list its instances with systemctl list-timers, and create a job for each"
        yield refused_job(
            name,
            "is a template unit, and the file does not list its instances",
            hint,
            schedule_text,
        )
        return
    if not events and not repeated:
        once = next((key for key in _ONCE if timer.last(_TIMER, key)), "no time")
        reason = f"starts only once, triggered by {once}, which has no equivalent in a cluster"
        yield refused_job(
            name,
            reason,
            "keep it in systemd, and use chronosctl job heartbeat to be alerted if it fails",
        )
        return
    document = _document(name, timer, unit, units, options)
    number = 0
    try:
        for event in _merge_events([parse_calendar_event(expression) for expression in events]):
            number += 1
            source_name = name if number == 1 else f"{name} ({number})"
            yield _convert_calendar_event(
                source_name, event, schedule_text, document, timer, options
            )
    except CalendarEventError as error:
        yield refused_job(
            name,
            f"OnCalendar {error}",
            "check the expression with systemd-analyze calendar",
            schedule_text,
        )
        return
    for setting in repeated:
        number += 1
        source_name = name if number == 1 else f"{name} ({number})"
        try:
            period = span_to_duration(timer.last(_TIMER, setting))
        except InvalidDocument as error:
            yield refused_job(
                source_name, f"{setting}: {error}", "fix it in the unit file", schedule_text
            )
            continue
        differs = (
            f"runs every {period} at fixed times, whereas systemd runs it {period} "
            f"{_REPEATED[setting]}"
        )
        every = document | {"schedule": f"@every {period}", "timezone": "UTC"}
        yield SourceJob(
            name=source_name, schedule=schedule_text, document=every, differs=(differs,)
        )


def _document(
    name: str, timer: Unit, unit: str, units: dict[str, Unit], options: ImportOptions
) -> Document:
    """Return the job fields that all jobs imported from one systemd timer share."""
    wait = "--wait " if unit.endswith(".service") else ""
    service = units.get(unit)
    about = service.last("Unit", "Description") if service else ""
    about = about or timer.last("Unit", "Description") or name
    return {
        "name": unit.rpartition(".")[0],
        "description": about,
        **options.place.target(f"systemctl start {wait}{shlex.quote(unit)}"),
        "timeout": "24h",
        "concurrency": "forbid",
        "missed_run_policy": "execute_one" if timer.flag(_TIMER, "Persistent") else "ignore",
        "retry_policy": {"max_attempts": 1},
    }


def _merge_events(events: list[CalendarEvent]) -> list[CalendarEvent]:
    """Merge calendar events that differ in only one part: 06:00 and 18:00 give 06,18:00."""
    merged_events: list[CalendarEvent] = []
    for event in events:
        for index, existing in enumerate(merged_events):
            names = [event_field.name for event_field in fields(event)]
            differing = [
                field_name
                for field_name in names
                if getattr(event, field_name) != getattr(existing, field_name)
            ]
            if not differing:
                break
            (part, *other_parts) = differing
            if not other_parts and isinstance(getattr(event, part), frozenset):
                both = getattr(event, part) | getattr(existing, part)
                merged_events[index] = replace(existing, **{part: both})
                break
        else:
            merged_events.append(event)
    return merged_events


def _convert_calendar_event(
    name: str,
    event: CalendarEvent,
    schedule_text: str,
    common: Document,
    timer: Unit,
    options: ImportOptions,
) -> SourceJob:
    timezone = event.timezone or options.timezone
    try:
        timing = timing_of(event, timezone)
    except CalendarEventError as error:
        hint = "schedule only the days of the month, and check the day of the week in the command"
        return refused_job(name, f"OnCalendar {error}", hint, schedule_text)
    document = common | timing | {"dst": "skip"}
    differs = ["starts on the whole second, without the fraction"] if event.has_fraction else []
    if (delay := timer.last(_TIMER, "RandomizedDelaySec")) and span_us(delay):
        window = window_of(Timing(text=str(timing["schedule"])), span_us(delay))
        document["window"] = window.window
        differs += window.differs
        if timer.flag(_TIMER, "FixedRandomDelay"):
            differs.append(
                "picks a new random delay for each run, whereas systemd picks one per machine"
            )
    return SourceJob(
        name=name,
        schedule=schedule_text,
        document=document,
        differs=tuple(differs),
        fires=partial(_fires, event, timezone),
    )


def _fires(event: CalendarEvent, timezone: str, instant: Instant, count: int) -> list[Instant]:
    return event.after(instant, count, timezone)


importers.register("systemd")(
    Importer(
        title="systemd",
        things="timers",
        export=(
            "systemctl cat '*.timer' '*.service' > units.txt",
            "tar -cf units.tar -C /etc/systemd/system .",
        ),
        read=_read,
        runs_by="command",
        remarks=(
            "each job starts its timer's unit, so keep the units on their machine",
            "systemd starts timers within AccuracySec (1min), whereas a job starts on time",
        ),
    )
)
