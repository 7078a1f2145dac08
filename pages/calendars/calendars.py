"""Console page for editing business calendars and viewing their closed days and jobs."""

from __future__ import annotations

from datetime import date
from typing import TYPE_CHECKING, Final, NamedTuple

import streamlit as st

from app.client.errors import ApiError
from app.client.policy_warnings import collect_warnings, format_warning
from app.console.page import Page
from app.console.panel import panel, parts
from app.console.session import Console, show_failure
from app.console.table import by_column, static_table, text
from app.console.widgets.button_keys import resource_key, subject_key
from app.console.widgets.format import format_time_range, plain, short_day
from app.console.widgets.layout import confirm_button, empty_state, header, section
from app.console.widgets.upload import uploaded_text
from app.formats.text import declared_charset
from engine.core.clock import SystemClock, to_datetime
from engine.core.english import SHORT_WEEKDAYS, counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Calendars",
    ":material/event_busy:",
    3,
    "Settings",
    keywords="calendars holidays weekend ics business days",
)
WEEKDAYS: Final = tuple(day.upper() for day in SHORT_WEEKDAYS)
BLANK: Final[types.CalendarRequest] = {
    "name": "",
    "description": "",
    "weekend": ["SAT", "SUN"],
    "country": "",
    "subdivision": "",
    "dates": [],
    "open_dates": [],
    "ics": "",
}
NEW: Final = "new calendar"
_SAVED: Final = "_calendar_saved"


class _Closure(NamedTuple):
    """A closed period. `first` and `last` are ISO dates or timestamps, and `period` is shown."""

    first: str
    last: str
    period: str
    reason: str


def render(console: Console) -> None:
    calendars = console.client.calendars.list()["calendars"]
    names = [calendar["name"] for calendar in calendars]
    if saved := st.session_state.pop(_SAVED, None):
        st.session_state["calendar_name"] = saved  # must be set before the select box is drawn
    with header("Calendars", "days and times on which jobs must not run"):
        chosen = st.selectbox(
            "Calendar",
            [*names, NEW] if console.may("calendar:update") else names,
            key="calendar_name",
            bind="query-params",
            label_visibility="collapsed",
            width=240,
        )
    stored = None if chosen in (NEW, None) else console.client.calendars.read(chosen)
    if stored:
        panel(parts.answer(*_summary(stored, console.zone)), key="calendar_summary")
        _warnings(stored)
    may_edit = console.may("calendar:update")
    left, right = st.columns(2, gap="large") if may_edit else (st.container(), None)
    if right:
        with right:
            _form(console, stored)
    with left:
        if stored:
            _closures(console, stored)
            _using_jobs(console, stored)
        elif not names:
            empty_state(
                "No calendar yet",
                "A calendar can close weekends, public holidays, single dates and the "
                "events of an iCalendar file. A job that uses the calendar skips those "
                "times, or runs on the next or previous open day.",
                key="calendars",
            )


def _all_closures(calendar: types.BusinessCalendar, zone: str) -> list[_Closure]:
    """Return a calendar's holidays, closed dates and events, the earliest first."""
    closures = [
        _Closure(day["from"], day["to"], _days(day["from"], day["to"]), day["label"])
        for day in calendar["closed"]
    ]
    closures += [_Closure(day, day, _days(day, day), "closed date") for day in calendar["dates"]]
    closures += [
        _Closure(
            span["from"],
            span["until"],
            format_time_range(span["from"], span["until"], zone),
            span["label"],
        )
        for span in calendar["spans"]
    ]
    return sorted(closures)


def _days(first: str, last: str) -> str:
    """Format a range of ISO dates.

    >>> _days("2027-01-01", "2027-01-01"), _days("2027-01-01", "2027-01-02")
    ('Fri 1 Jan', 'Fri 1 Jan – Sat 2 Jan')
    """
    return " – ".join(short_day(date.fromisoformat(day)) for day in dict.fromkeys((first, last)))


def _summary(calendar: types.BusinessCalendar, zone: str) -> tuple[str, str]:
    """Return the next closure apart from the weekly ones, and how many jobs use the calendar."""
    users = f"Used by {counted(len(calendar['jobs']), 'job')}." if calendar["jobs"] else ""
    today = _today()
    for closure in _all_closures(calendar, zone):
        if closure.last >= today:
            return f"The next closure is {closure.period}: {closure.reason}.", users
    return "No holiday or closed date is coming up.", users


def _warnings(calendar: types.BusinessCalendar) -> None:
    for warning in calendar.get("warnings", ()):
        st.warning(plain(f"{warning[0].upper()}{warning[1:]}."), icon=":material/warning:")


def _closures(console: Console, calendar: types.BusinessCalendar) -> None:
    description = f"besides the weekly ones · known through {calendar['through']}"
    if (events := calendar.get("events")) and events["last"]:
        description += f" · last event on {events['last']}"
    with section("Closed days", description, key="closed"):
        closures = _all_closures(calendar, console.zone)
        years = sorted({closure.first[:4] for closure in closures})
        if not years:
            st.caption("This calendar has no holidays or other closed dates.")
            return
        now = _today()[:4]
        year = st.selectbox(
            "Year",
            years,
            years.index(now) if now in years else 0,
            key="calendar_year",
            label_visibility="collapsed",
            width=120,
        )
        rows = [
            (text(closure.period), closure.reason)
            for closure in closures
            if closure.first.startswith(year)
        ]
        values = by_column(["when", "reason"], rows)
        static_table(values, key="closures_table", noun="closure", wrapped=("reason",))


def _today() -> str:
    """Return today's date in UTC. It is only used for display, such as the initial year."""
    return f"{to_datetime(SystemClock().now_us()):%Y-%m-%d}"


def _using_jobs(console: Console, calendar: types.BusinessCalendar) -> None:
    with section("Jobs that use this calendar", key="observers"):
        if not calendar["jobs"]:
            st.caption(
                "No job uses this calendar. Select it in the job editor, or name it in a "
                "job's document."
            )

            def delete() -> None:
                done = console.carry_out(
                    f"delete_calendar_{calendar['name']}",
                    lambda key: console.client.calendars.delete(
                        calendar["name"], idempotency_key=key
                    ),
                    "Deleted",
                )
                if done is not None:
                    st.session_state[_SAVED] = NEW
                    st.rerun()

            effect = f"The calendar **{plain(calendar['name'])}** will be deleted."
            if console.may("calendar:delete"):
                confirm_button(
                    "Delete", resource_key("delete", calendar), effect, delete, ":material/delete:"
                )
            return
        with st.container(horizontal=True):
            for name in calendar["jobs"][:50]:
                console.link(plain(name), "job", id=name)


def _form(console: Console, stored: types.BusinessCalendar | None) -> None:
    base: types.CalendarRequest = stored or BLANK
    version = f"{base['name']}_{stored['version'] if stored else 0}"
    with section("Edit calendar" if stored else "New calendar", key="calendar_form"):
        document = _fields(console, base, version)
        buttons = st.container(horizontal=True)
        unread = document is None
        previewed = buttons.button("Preview", icon=":material/visibility:", disabled=unread)
        if previewed and document:
            _preview(console, document)
        saved = buttons.button(
            "Save",
            type="primary",
            icon=":material/check:",
            disabled=unread,
            key=subject_key("save_calendar", version),
        )
        if saved and document:
            _save(console, stored, document)


def _fields(
    console: Console, base: types.CalendarRequest, version: str
) -> types.CalendarRequest | None:
    """Show the fields of a calendar, and return it, or None if the uploaded file is unreadable."""
    name = base["name"] or st.text_input("Name", placeholder="munich", key=f"cal_name_{version}")
    description = st.text_input("Description", base["description"], key=f"cal_about_{version}")
    weekend = st.pills(
        "Closed each week",
        WEEKDAYS,
        default=base["weekend"],
        selection_mode="multi",
        key=f"cal_week_{version}",
    )
    countries = {
        country["code"]: country
        for country in console.client.calendars.list_countries()["countries"]
    }
    row = st.columns(2)
    codes = ["", *countries]
    country = row[0].selectbox(
        "Country for public holidays",
        codes,
        codes.index(base["country"]) if base["country"] in codes else 0,
        format_func=lambda code: countries[code]["name"] if code else "no country",
        key=f"cal_country_{version}",
    )
    parts = ["", *(countries[country]["subdivisions"] if country else [])]
    subdivision = row[1].selectbox(
        "Region",
        parts,
        parts.index(base["subdivision"]) if base["subdivision"] in parts else 0,
        format_func=lambda code: code or "the whole country",
        key=f"cal_part_{version}_{country}",
    )
    row = st.columns(2)
    dates = row[0].text_area(
        "Closed dates", "\n".join(base["dates"]), placeholder="2026-12-24", key=f"cal_d_{version}"
    )
    open_dates = row[1].text_area(
        "Open dates (exceptions)",
        "\n".join(base["open_dates"]),
        placeholder="2026-12-19",
        key=f"cal_o_{version}",
    )
    file = st.file_uploader("iCalendar file", type=["ics"], key=f"cal_ics_{version}")
    ics: str | None = base["ics"]
    if file:
        ics = uploaded_text(file, declared_charset(file.getvalue()))
    # An upload replaces the stored events, so removing them is offered only without one.
    can_remove_events = base["ics"] and not file
    if can_remove_events and st.checkbox(
        "Remove the events of the iCalendar file", key=f"cal_no_ics_{version}"
    ):
        ics = ""
    if ics is None:
        return None
    return {
        "name": name,
        "description": description,
        "weekend": list(weekend),
        "country": country,
        "subdivision": subdivision,
        "dates": dates.split(),
        "open_dates": open_dates.split(),
        "ics": ics,
    }


def _preview(console: Console, document: types.CalendarRequest) -> None:
    try:
        with collect_warnings() as effects:
            preview = console.client.calendars.create(document, dry_run=True)
    except ApiError as error:
        show_failure(error)
        return
    preview["warnings"] = [*preview.get("warnings", ()), *map(format_warning, effects)]
    _warnings(preview)
    coming = [(day["from"], day["label"]) for day in preview["closed"] if day["to"] >= _today()]
    coming += [(day, "closed date") for day in preview["dates"] if day >= _today()]
    lines = [f"- {_days(day, day)} {day[:4]}: {plain(label)}" for day, label in sorted(coming)[:8]]
    st.markdown("\n".join(["Upcoming closures:", "", *lines]) if lines else "No upcoming closures.")


def _save(
    console: Console, stored: types.BusinessCalendar | None, document: types.CalendarRequest
) -> None:
    def write(key: str) -> types.BusinessCalendar:
        if stored is None:
            return console.client.calendars.create(document, idempotency_key=key)
        return console.client.calendars.update(
            stored["name"], document, if_match=stored["version"], idempotency_key=key
        )

    saved = console.carry_out(f"calendar_{sorted(map(str, document.items()))}", write, "Saved")
    if saved is not None:
        st.session_state[_SAVED] = saved["name"]
        st.rerun()
