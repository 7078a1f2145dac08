"""Input fields for a date and time, typed in everyday formats in the page's time zone."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

import streamlit as st

from app.console.widgets.format import clock, plain
from engine.core.clock import SystemClock, rfc3339
from engine.core.errors import InvalidDocument
from engine.timing.moments import HINT, parse_moment

HELP: Final = f"In {{zone}}, {HINT}"


def moment_field(label: str, zone: str, *, placeholder: str = "now", **options: Any) -> str | None:
    """Show an input field for a date and time.

    Args:
        label: the field's label.
        zone: the time zone in which the input is interpreted.
        placeholder: describes what an empty field means.
        options: more arguments for `st.text_input`.

    Returns:
        An RFC 3339 timestamp, "" if the field is empty, or None if the input is invalid, in which
        case an error is shown.
    """
    text = st.text_input(label, placeholder=placeholder, help=HELP.format(zone=zone), **options)
    return read_moment(text, zone)


def read_moment(text: str | None, zone: str, *, looks_ahead: bool = False) -> str | None:
    """Convert a typed time to RFC 3339. If it is invalid, show why and return None."""
    if not text or not text.strip():
        return ""
    try:
        time_us = parse_moment(text, zone, SystemClock().now_us(), looks_ahead=looks_ahead)
    except InvalidDocument as error:
        problem = error.problems[0]
        st.markdown(f":red[{plain(problem.reason)}]: write one {plain(problem.hint)}")
        return None
    return rfc3339(time_us)


def moment_choice(label: str, zone: str, known: Sequence[str], *, key: str) -> str | None:
    """Show a date and time field with suggested values. The choice is stored in the URL.

    Args:
        label: the field's label.
        zone: the time zone in which the input is interpreted.
        known: the suggested times, in RFC 3339.
        key: the Streamlit key of the field, and the name of the URL parameter.
    """
    linked = st.query_params.get(key)
    text = st.selectbox(
        label,
        [*([linked] if linked and linked not in known else []), *known],
        None,
        format_func=lambda option: (
            clock(option, zone) if option in known else _format_option(option, zone)
        ),
        key=key,
        bind="query-params",
        accept_new_options=True,
        placeholder="the latest fire time",
        help=f"Choose a fire time, or type a time in {zone}, {HINT}",
        width=420,
    )
    return read_moment(text, zone)


def _format_option(text: str, zone: str) -> str:
    """Format a timestamp from a link in the given time zone; leave typed text unchanged."""
    try:
        return clock(text, zone) if text.endswith("Z") else text
    except ValueError:
        return text
