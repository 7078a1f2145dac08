"""The error of a backup or cold storage location, with a button to take the location over."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import streamlit as st

from app.console.session import Console
from app.console.widgets.button_keys import subject_key
from app.console.widgets.format import plain
from app.console.widgets.layout import confirm_button


def location_error(console: Console, name: str, error: str, take_over: Callable[..., Any]) -> None:
    def confirmed() -> None:
        console.submit(
            f"take_over_{name}",
            lambda key: take_over(name, idempotency_key=key),
            "This cluster now owns the location, and resumes writing shortly",
        )

    if error:
        st.markdown(f":red[{plain(error)}]")
    if error.endswith(f"take-over {name}"):
        effect = (
            "This cluster starts writing there, and any other stops. Do this only if this cluster "
            "replaces the other, or if the location is meant to be empty."
        )
        confirm_button(
            "Take over location",
            subject_key(f"take_over_{name}", error),
            effect,
            confirmed,
            ":material/move_down:",
        )
