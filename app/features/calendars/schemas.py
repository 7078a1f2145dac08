"""API models for business calendars, which define when jobs should not run."""

from __future__ import annotations

from typing import Annotated, NotRequired, TypedDict

from pydantic import Field

from app.api.envelope import ResponseModel, with_fields_of
from engine.model.calendar_document import CalendarRequest

_ClosedFrom = TypedDict("_ClosedFrom", {"from": str})


class ClosedDay(ResponseModel, _ClosedFrom):
    """A labeled range of closed days in a calendar, including the first and last day."""

    to: str
    label: str


class ClosedSpan(ResponseModel, _ClosedFrom):
    """A closed time range in a calendar. The start is inclusive and the end is exclusive."""

    until: str
    label: str


class CalendarEvents(ResponseModel):
    """What a calendar's iCalendar text contains. A recurring event counts once."""

    total: int
    ignored: dict[str, int]
    """The number of events that close nothing, by reason."""
    last: str | None
    """The last day that an event closes."""


@with_fields_of(CalendarRequest)
class BusinessCalendar(ResponseModel):
    """A business calendar, with its closures for a year and the jobs that use it."""

    closed: NotRequired[Annotated[list[ClosedDay], Field(default=[])]]
    spans: NotRequired[Annotated[list[ClosedSpan], Field(default=[])]]
    through: int | None
    """The last year for which the calendar's holidays are known."""
    events: NotRequired[CalendarEvents]
    """Absent from lists, and if the calendar has no iCalendar text."""
    warnings: NotRequired[list[str]]
    """Sentences about holidays that run out and events that are ignored."""
    version: int
    updated_at: str | None
    updated_by: str
    jobs: list[str]


class BusinessCalendars(ResponseModel):
    """A list of business calendars sorted by name, without their closures."""

    calendars: list[BusinessCalendar]
    total: int


class Country(ResponseModel):
    """A country whose public holidays are available for business calendars."""

    code: str
    name: str
    subdivisions: list[str]


class Countries(ResponseModel):
    """The countries available for business calendars, sorted by name."""

    countries: list[Country]
