"""API models for business calendars, which define when jobs should not run."""

from __future__ import annotations

from typing import Annotated, NotRequired, TypedDict

from pydantic import Field

from app.api.envelope import ResponseModel


class CalendarRequest(ResponseModel):
    """The user-editable fields of a business calendar."""

    name: str
    namespace: NotRequired[str]
    """The namespace that manages and uses the calendar, or "" for all. If omitted, it is kept."""
    description: NotRequired[Annotated[str, Field(default="")]]
    weekend: NotRequired[Annotated[list[str], Field(default=[])]]
    """Days of the week that are always closed, such as SAT."""
    country: NotRequired[Annotated[str, Field(default="")]]
    """Country whose public holidays are closed days, as an ISO 3166 alpha-2 code."""
    subdivision: NotRequired[Annotated[str, Field(default="")]]
    """State or province of the country whose public holidays are also closed days."""
    dates: NotRequired[Annotated[list[str], Field(default=[])]]
    """Additional closed days, as ISO dates."""
    open_dates: NotRequired[Annotated[list[str], Field(default=[])]]
    """Days that are open even if a weekend or holiday would close them."""
    ics: NotRequired[Annotated[str, Field(default="")]]
    """Closures in iCalendar format. All-day events close whole days, and timed events close time
    ranges.
    """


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


class BusinessCalendar(CalendarRequest):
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
