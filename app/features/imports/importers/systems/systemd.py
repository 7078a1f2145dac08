"""Imports systemd timers as jobs that start the same unit on the same machine."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Sequence
from dataclasses import fields, replace
from functools import partial
from itertools import count
from typing import Final

from app.features.imports.importers.delays import window_of
from app.features.imports.importers.files import LINK_HINT, ImportFile, describe_link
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
from app.features.imports.importers.systemd_units import (
    Unit,
    UnitId,
    span_to_duration,
    span_us,
    units_of,
)
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant
from engine.model.jobs.job import Document
from engine.timing.parse import Timing

_TIMER: Final = "Timer"
_REPEATED: Final = {
    "OnUnitActiveSec": "after its last start",
    "OnUnitInactiveSec": "after it last ended",
}
_DELAYS: Final = ("OnBootSec", "OnStartupSec", "OnActiveSec")
_ONCE: Final = (*_DELAYS, "OnClockChange", "OnTimezoneChange")
_USER_MANAGER: Final = "XDG_RUNTIME_DIR=/run/user/$(id -u) systemctl --user"


def _read(files: Sequence[ImportFile], options: ImportOptions) -> Iterator[SourceJob]:
    readable = []
    for file in files:
        try:
            # A timer only starts its service, so it can be imported without the service's file.
            if len(files) > 1 and file.name.endswith(".service"):
                file.text(options.encoding)
            readable.append(file)
        except InvalidDocument as error:
            yield refused_job(file.name, error.problems[0].reason, error.problems[0].hint)
    units = units_of(readable, options.encoding)
    for timer_id in units:
        if timer_id.name.endswith(".timer"):
            is_ambiguous = timer_id.is_user and UnitId(timer_id.name) in units
            name = f"user/{timer_id.name}" if is_ambiguous else timer_id.name
            convert = partial(_convert_timer, name, timer_id, units, options)
            yield from convert_or_refuse(name, convert)


def _convert_timer(
    name: str, timer_id: UnitId, units: dict[UnitId, Unit], options: ImportOptions
) -> Iterator[SourceJob]:
    """Yield the jobs for a timer: one, unless its events do not fit a single schedule."""
    timer, stem = units[timer_id], timer_id.name.removesuffix(".timer")
    unit = (timer.last(_TIMER, "Unit") or f"{stem}.service").replace("%i", stem.partition("@")[2])
    service = units.get(timer_id._replace(name=unit)) or Unit()
    expressions = timer.all(_TIMER, "OnCalendar")
    repeated = [key for key in _REPEATED if timer.last(_TIMER, key)]
    schedule = " / ".join([*expressions, *(f"{key}={timer.last(_TIMER, key)}" for key in repeated)])
    if refusal := _refusal(name, timer, unit, service, has_schedule=bool(schedule)):
        yield refused_job(name, *refusal, schedule)
        return
    try:
        events = _merge_events([parse_calendar_event(expression) for expression in expressions])
        delay_us = span_us(timer.last(_TIMER, "RandomizedDelaySec"))
    except CalendarEventError as error:
        hint = "check the expression with systemd-analyze calendar"
        yield refused_job(name, f"OnCalendar {error}", hint, schedule)
        return
    except InvalidDocument as error:
        yield refused_job(name, f"RandomizedDelaySec: {error}", "fix it in the unit file", schedule)
        return
    common = _unscheduled_job(timer_id, timer, unit, service, options)
    names = (name if number == 1 else f"{name} ({number})" for number in count(1))
    jobs = [_calendar_job(replace(common, name=next(names)), event, options) for event in events]
    jobs += [_interval_job(replace(common, name=next(names)), timer, key) for key in repeated]
    is_fixed = timer.flag(_TIMER, "FixedRandomDelay")
    for job in jobs:
        yield replace(_with_delay(job, delay_us, is_fixed=is_fixed), schedule=schedule)


def _refusal(
    name: str, timer: Unit, unit: str, service: Unit, *, has_schedule: bool
) -> tuple[str, str] | None:
    """Return why a timer cannot be imported and what to do about it, or None if it can be."""
    if timer.link == "/dev/null":
        return "is masked, so it never runs", "no action is needed"
    if timer.link:
        return describe_link(timer.link), LINK_HINT
    if "@." in name:
        hint = "list its instances with systemctl list-timers, and create a job for each"
        return "is a template unit, and the file does not list its instances", hint
    if not has_schedule:
        once = next((key for key in _ONCE if timer.last(_TIMER, key)), "no time")
        return (
            f"starts only once, triggered by {once}, which has no equivalent in a cluster",
            "keep it in systemd, and use chronosctl job heartbeat to be alerted if it fails",
        )
    if "%" in unit:
        return f"starts {unit}, whose specifiers only systemd can expand", "write the name in full"
    if service.flag("Unit", "RefuseManualStart"):
        return f"starts {unit}, which systemctl may not start", "remove its RefuseManualStart"
    return None


def _unscheduled_job(
    timer_id: UnitId, timer: Unit, unit: str, service: Unit, options: ImportOptions
) -> SourceJob:
    """Return what all jobs imported from one timer share.

    The service's settings need no conversion, because systemd still applies them.
    """
    wait = "--wait " if unit.endswith(".service") else ""
    user = (options.place.user or timer.owner) if timer_id.is_user else ""
    systemctl = _USER_MANAGER if timer_id.is_user else "systemctl"
    command = f"{systemctl} start {wait}{shlex.quote(unit)}"
    about = service.last("Unit", "Description") or timer.last("Unit", "Description")
    differs = [
        f"does not also start after {key}={delay}"
        for key in _DELAYS
        for delay in timer.all(_TIMER, key)
    ]
    differs += [
        f"uses only the last {key} of several"
        for key in _REPEATED
        if len(timer.all(_TIMER, key)) > 1
    ]
    if not timer.has_file:
        differs.append("has only the settings of its drop-ins, because the export lacks its file")
    if service.flag("Service", "RemainAfterExit"):
        differs.append(f"waits until its timeout, because {unit} has RemainAfterExit")
    notes: tuple[str, ...] = ()
    if timer_id.is_user:
        notes = ("is a user unit, so its owner must be logged in or have lingering enabled",)
        if options.place.connection:
            differs.append("starts the unit of the connection's user, who must be its owner")
        elif not user:
            differs.append(
                "starts the unit of the node's or worker's user: name another with --user"
            )
    _account_for_activation(timer)
    document = {
        "name": unit.rpartition(".")[0],
        "description": about or timer_id.name,
        **options.place.target(command, {"user": user}),
        "timeout": "24h",
        "concurrency": "forbid",
        "missed_run_policy": "execute_one" if timer.flag(_TIMER, "Persistent") else "ignore",
        "retry_policy": {"max_attempts": 1},
    }
    return SourceJob(
        name="", document=document, differs=tuple(differs), sources=(timer.fields,), notes=notes
    )


def _account_for_activation(timer: Unit) -> None:
    """Account for the settings of a timer that do not change when or whether its unit runs."""
    timer.fields.ignore("Install", because="it only says how the timer is enabled")
    unit = timer.fields.section("Unit")
    unit.ignore("Description", "Documentation", because="they are only shown")
    unit.ignore(
        *("After", "Before", "DefaultDependencies", "RefuseManualStart", "RefuseManualStop"),
        because="they only govern how the timer itself is started",
    )
    settings = timer.fields.section(_TIMER)
    settings.ignore("AccuracySec", because="starting on time is within any accuracy")
    settings.ignore("RemainAfterElapse", because="it only keeps a finished timer listed")
    timer.accept_false(_TIMER, "WakeSystem", "OnClockChange", "OnTimezoneChange")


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


def _calendar_job(job: SourceJob, event: CalendarEvent, options: ImportOptions) -> SourceJob:
    timezone = event.timezone or options.timezone
    try:
        timing = timing_of(event, timezone)
    except CalendarEventError as error:
        hint = "schedule only the days of the month, and check the day of the week in the command"
        return refused_job(job.name, f"OnCalendar {error}", hint)
    differs = ["starts on the whole second, without the fraction"] if event.has_fraction else []
    job = _extended(job, {**timing, "dst": "skip"}, differs)
    return replace(job, fires=partial(_fires, event, timezone))


def _interval_job(job: SourceJob, timer: Unit, setting: str) -> SourceJob:
    try:
        period = span_to_duration(timer.last(_TIMER, setting))
    except InvalidDocument as error:
        return refused_job(job.name, f"{setting}: {error}", "fix it in the unit file")
    difference = (
        f"runs every {period} at fixed times, whereas systemd runs it {period} {_REPEATED[setting]}"
    )
    return _extended(job, {"schedule": f"@every {period}", "timezone": "UTC"}, [difference])


def _with_delay(job: SourceJob, delay_us: int, *, is_fixed: bool) -> SourceJob:
    """Return a job with a start window for the timer's random delay."""
    if job.document is None or not delay_us:
        return job
    window = window_of(Timing(text=str(job.document["schedule"])), delay_us)
    differs = [*window.differs]
    if is_fixed:
        differs.append(
            "picks a new random delay for each run, whereas systemd picks one per machine"
        )
    return _extended(job, {"window": window.window}, differs)


def _extended(job: SourceJob, job_fields: Document, differs: list[str]) -> SourceJob:
    return replace(
        job, document={**(job.document or {}), **job_fields}, differs=(*job.differs, *differs)
    )


def _fires(event: CalendarEvent, timezone: str, instant: Instant, count: int) -> list[Instant]:
    return event.after(instant, count, timezone)


importers.register("systemd")(
    Importer(
        title="systemd",
        things="timers",
        export=(
            "systemctl cat '*.timer' '*.service' > units.txt",
            "tar -chf units.tar -C /etc/systemd/system .",
            "systemctl --user cat '*.timer' '*.service' > user-units.txt",
        ),
        read=_read,
        runs_by="command",
        remarks=(
            "each job starts its timer's unit, so keep the units on their machine",
            "systemd starts timers within AccuracySec (1min), whereas a job starts on time",
        ),
    )
)
