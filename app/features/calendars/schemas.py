"""API models for business calendars, which define when jobs should not run."""

from __future__ import annotations

from pydantic import Field

from app.api.envelope import Shape


class CalendarRequest(Shape):
    """The user-editable fields of a business calendar."""

    name: str
    description: str = ""
    weekend: list[str] = Field(
        [], description="Days of the week that are always closed, such as SAT."
    )
    country: str = Field(
        "",
        description="Country whose public holidays are closed days, as an ISO 3166 alpha-2 code.",
    )
    subdivision: str = Field(
        "",
        description=(
            "State or province of the country whose public holidays are also closed days."
        ),
    )
    dates: list[str] = Field([], description="Additional closed days, as ISO dates.")
    open_dates: list[str] = Field(
        [], description="Days that are open even if a weekend or holiday would close them."
    )
    ics: str = Field(
        "",
        description=(
            "Closures in iCalendar format. All-day events close whole days, and timed events "
            "close time ranges."
        ),
    )


class ClosedDay(Shape):
    """A labeled range of closed days in a calendar, including the first and last day."""

    from_: str = Field(alias="from")
    to: str
    label: str


class ClosedSpan(Shape):
    """A closed time range in a calendar. The start is inclusive and the end is exclusive."""

    from_: str = Field(alias="from")
    until: str
    label: str


class BusinessCalendar(CalendarRequest):
    """A business calendar, with its closures for a year and the jobs that use it."""

    closed: list[ClosedDay] = Field([])
    spans: list[ClosedSpan] = Field([])
    through: int | None
    version: int
    updated_at: str | None
    updated_by: str
    jobs: list[str]


class BusinessCalendars(Shape):
    """A list of business calendars sorted by name, without their closures."""

    calendars: list[BusinessCalendar]
    total: int


class Country(Shape):
    """A country whose public holidays are available for business calendars."""

    code: str
    name: str
    subdivisions: list[str]


class Countries(Shape):
    """The countries available for business calendars, sorted by name."""

    countries: list[Country]
