"""Console page for editing business calendars and viewing their closed days and jobs."""

from __future__ import annotations

from typing import Any, Final

import pandas as pd
import streamlit as st

from app.client.errors import ApiError
from app.console.page import Page
from app.console.session import Console, show_failure
from app.console.widgets.format import clock, counted, plain
from app.console.widgets.layout import card, confirm_button, empty_state, header
from app.console.widgets.upload import uploaded_text
from app.formats.text import declared_charset
from engine.core.clock import SystemClock, to_datetime

PAGE = Page(
    "Business days", ":material/event_busy:", 4, "Build", keywords="calendars holidays weekend ics"
)
WEEKDAYS: Final = ("MON", "TUE", "WED", "THU", "FRI", "SAT", "SUN")
BLANK: Final[dict[str, Any]] = {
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


def render(console: Console) -> None:
    calendars = console.client.business_calendars()["calendars"]
    names = [calendar["name"] for calendar in calendars]
    if saved := st.session_state.pop(_SAVED, None):
        st.session_state["calendar_name"] = saved  # must be set before the select box is drawn
    with header("Business days", "calendars of the days and times on which jobs must not run"):
        chosen = st.selectbox(
            "Calendar",
            [*names, NEW],
            key="calendar_name",
            bind="query-params",
            label_visibility="collapsed",
        )
    stored = None if chosen == NEW else console.client.business_calendar(chosen)
    left, right = st.columns([1, 1])
    with left:
        _form(console, stored)
    with right:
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


def _closures(console: Console, calendar: dict[str, Any]) -> None:
    description = f"in addition to {', '.join(calendar['weekend']) or 'no weekend'}, known through "
    with card("Closed", f"{description}{calendar['through']}", key="closed"):
        years = sorted({closure["from"][:4] for closure in calendar["closed"] + calendar["spans"]})
        years = sorted({*years, *(text[:4] for text in calendar["dates"])})
        if not years:
            st.caption("No other closures.")
            return
        now = _today()[:4]
        year = st.selectbox(
            "Year", years, years.index(now) if now in years else 0, key="calendar_year"
        )
        rows = [
            (closure["from"], closure["to"], closure["label"])
            for closure in calendar["closed"]
            if closure["from"].startswith(year)
        ]
        rows += [(text, text, "a date") for text in calendar["dates"] if text.startswith(year)]
        rows += [
            (clock(span["from"], console.zone), clock(span["until"], console.zone), span["label"])
            for span in calendar["spans"]
            if span["from"].startswith(year)
        ]
        table = pd.DataFrame(sorted(rows), columns=["from", "to", "what"])
        description = f"{counted(len(table), 'closure')} of {calendar['name']} in {year}"
        st.dataframe(table, hide_index=True, key="closures_table", alt=description)


def _today() -> str:
    """Return today's date in UTC. It is only used for display, such as the initial year."""
    return f"{to_datetime(SystemClock().now_us()):%Y-%m-%d}"


def _using_jobs(console: Console, calendar: dict[str, Any]) -> None:
    with card("Observed by", key="observers"):
        if not calendar["jobs"]:
            st.caption(
                "No job uses this calendar. Select it in the job editor, or name it in a "
                "job's document."
            )

            def delete() -> None:
                done = console.carry_out(
                    f"delete_calendar_{calendar['name']}",
                    lambda key: console.client.delete_business_calendar(
                        calendar["name"], idempotency_key=key
                    ),
                    "Deleted",
                )
                if done is not None:
                    st.session_state[_SAVED] = NEW
                    st.rerun()

            effect = f"The calendar **{plain(calendar['name'])}** will be deleted."
            confirm_button(
                "Delete", f"calendar_{calendar['name']}", effect, delete, ":material/delete:"
            )
            return
        st.markdown(" · ".join(plain(name) for name in calendar["jobs"][:50]))


def _form(console: Console, stored: dict[str, Any] | None) -> None:
    base = stored or BLANK
    version = f"{base['name']}_{base.get('version', 0)}"
    with card("What is closed", key="calendar_form"):
        document = _fields(console, base, version)
        save, check = st.columns(2)
        unread = document["ics"] is None
        if check.button("Preview", icon=":material/visibility:", width="stretch", disabled=unread):
            _preview(console, document)
        if save.button(
            "Save", type="primary", icon=":material/check:", width="stretch", disabled=unread
        ):
            _save(console, stored, document)


def _fields(console: Console, base: dict[str, Any], version: str) -> dict[str, Any]:
    name = base["name"] or st.text_input("Name", placeholder="munich", key=f"cal_name_{version}")
    description = st.text_input("Description", base["description"], key=f"cal_about_{version}")
    weekend = st.pills(
        "Closed each week",
        WEEKDAYS,
        default=base["weekend"],
        selection_mode="multi",
        key=f"cal_week_{version}",
    )
    countries = {country["code"]: country for country in console.client.countries()["countries"]}
    row = st.columns(2)
    codes = ["", *countries]
    country = row[0].selectbox(
        "Public holidays of",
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
        "Open anyway",
        "\n".join(base["open_dates"]),
        placeholder="2026-12-19",
        key=f"cal_o_{version}",
    )
    file = st.file_uploader("Events in iCalendar", type=["ics"], key=f"cal_ics_{version}")
    ics = base["ics"]
    if file:
        ics = uploaded_text(file, declared_charset(file.getvalue()))
    if (
        base["ics"]
        and not file
        and st.checkbox("Without the events that it has", key=f"cal_no_ics_{version}")
    ):
        ics = ""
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


def _preview(console: Console, document: dict[str, Any]) -> None:
    try:
        preview = console.client.create_business_calendar(document, dry_run=True)
    except ApiError as error:
        show_failure(error)
        return
    coming = [closure for closure in preview["closed"] if closure["to"] >= _today()][:8]
    lines = [f"- {closure['from']} {plain(closure['label'])}" for closure in coming]
    st.markdown("\n".join(["Upcoming closures:", "", *lines]) if lines else "No upcoming closures.")


def _save(console: Console, stored: dict[str, Any] | None, document: dict[str, Any]) -> None:
    def write(key: str) -> dict[str, Any]:
        if stored is None:
            saved: dict[str, Any] = console.client.create_business_calendar(
                document, idempotency_key=key
            )
            return saved
        version = f'"{stored["version"]}"'
        changed: dict[str, Any] = console.client.update_business_calendar(
            stored["name"], document, if_match=version, idempotency_key=key
        )
        return changed

    saved = console.carry_out(f"calendar_{sorted(map(str, document.items()))}", write, "Saved")
    if saved is not None:
        st.session_state[_SAVED] = saved["name"]
        st.rerun()
