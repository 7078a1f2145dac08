"""Reads schedules on the command line, in words or as expressions."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from app.cli.session import print_notice
from engine.core.errors import InvalidDocument, Problem

SCHEDULE: Final[dict[str, Any]] = {"metavar": "SCHEDULE"}
"""Declares a parameter that takes a schedule. The command passes it to `schedule_fields`."""


def schedule_fields(
    text: str, zone: str, current: str = "", *, is_zone_given: bool = False, dialect: str = ""
) -> dict[str, str]:
    """Return a job's `schedule`, and any other fields that its words set, as of now.

    Raises:
        InvalidDocument: the words are unclear, or contradict a zone or a dialect that is given.
    """
    # Most commands are given no schedule.
    from engine.core.clock import SystemClock
    from engine.timing.schedule_words import dialect_conflict, read_schedule, zone_conflict

    reading = read_schedule(text, zone, SystemClock().now_us(), current=current)
    if is_zone_given and (conflict := zone_conflict(reading.fields.get("timezone"), zone)):
        raise InvalidDocument([conflict])
    if reading.fields["schedule"] != text and dialect not in ("", "debian"):
        raise InvalidDocument([dialect_conflict(dialect)])
    for note in reading.notes:
        print_notice(note)
    return reading.fields


def schedule_of_job(text: str, job: Mapping[str, Any]) -> str:
    """Return a job's new schedule, for a command that can change no other field.

    Raises:
        InvalidDocument: the words are unclear, or set another field.
    """
    fields = schedule_fields(text, job["timezone"], job["schedule"])
    if others := [name for name in fields if name != "schedule" and fields[name] != job[name]]:
        reason = f"would also change the job's {' and '.join(others)}"
        raise InvalidDocument([Problem("schedule", reason, "leave that part out")])
    return fields["schedule"]
