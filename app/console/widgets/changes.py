"""Refreshes a Streamlit fragment when an event occurs, instead of polling."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final
from urllib.parse import urlencode

import streamlit as st

from app.console.changes import PATH

_VIEW: Final = Path(__file__).parent / "changes_view"

_changes = st.components.v2.component(
    "chronos_changes",
    html="<span hidden></span>",
    js=(_VIEW / "changes.js").read_text(encoding="utf-8"),
)


def redraw_on_changes(key: str, *, pace_s: float, filters: Mapping[str, Any] | None = None) -> None:
    """Rerun the calling fragment after each matching event.

    Args:
        key: the Streamlit key of the invisible element.
        pace_s: the minimum interval between reruns, in seconds. The first event after a quiet
            period causes a rerun immediately, unless the user is clicking or typing.
        filters: event filters, as accepted by `GET /api/v1/events`. By default all events match.
    """
    params = {name: value for name, value in (filters or {}).items() if value is not None}
    _changes(
        data={"url": f"{PATH}?{urlencode(params)}", "pace": pace_s * 1000},
        key=key,
        on_changed_change=lambda: None,
    )
