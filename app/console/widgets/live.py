"""Parts of a page that follow the cluster's changes, and the errors that any part can meet."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any, Final

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.login import has_session_expired
from app.console.session import show_error
from app.console.widgets.changes import redraw_on_changes
from app.console.widgets.layout import not_permitted, show_invalid_key, unreachable

PACE_S: Final = 4.0


@contextmanager
def showing_errors() -> Iterator[None]:
    """Show why the node rejected a request in the block, or that it did not respond."""
    try:
        yield
    except Unreachable as error:
        unreachable(error)
    except ApiError as error:
        if has_session_expired(error):
            st.rerun()
        elif error.is_of_stranger:
            show_invalid_key(error)
        elif error.is_forbidden:
            not_permitted(error.message, error.remedy)
        else:
            show_error(error)


def live(
    key: str,
    draw: Callable[[], None],
    *,
    pace_s: float = PACE_S,
    events: Mapping[str, Any] | None = None,
    every: str | None = None,
) -> None:
    """Draw part of a page, and draw it again after matching events.

    See `redraw_on_changes`. With `every`, such as "30s", it is also drawn when nothing happens.
    """

    @st.fragment(key=key, run_every=every)
    def part() -> None:
        with st.container(), showing_errors():
            draw()
        redraw_on_changes(f"{key}_changes", pace_s=pace_s, filters=events)

    part()
