"""The SQL editor, with syntax highlighting and completion.

Its script is built from the `source` directory next to this file. The browser reports what the user
types. When the page itself replaces the text, the revision number grows, and only then does the
browser take the page's text.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

import streamlit as st

from app.console.bundles import bundled_component

TEXT: Final = "sql_text"
"""Session key of the query. Set it before the editor is drawn to replace the editor's text."""
HEIGHT_PX: Final = 200
_COMPONENT: Final = "sql_editor"
_SYNCED: Final = "sql_editor_synced"
"""Session key of the text and revision that the page and the browser last agreed on."""
_editor = bundled_component("chronos_sql", "sql-editor", "show")


def is_editor_shown() -> bool:
    """Return whether the editor is on the screen already, which it is not when the page opens."""
    return _COMPONENT in st.session_state


def sql_editor(tables: Sequence[Mapping[str, Any]]) -> tuple[str, bool]:
    """Show the editor, and return its text and whether the user pressed Ctrl+Enter in it."""
    state = st.session_state
    typed = (state.get(_COMPONENT) or {}).get("typed")
    text, revision = state.get(_SYNCED, ("", typed["revision"] if typed else 0))
    if state.get(TEXT, "") != text:
        text, revision = state[TEXT], revision + 1
    elif typed and typed["revision"] == revision:
        text = str(typed["text"])
    state[TEXT], state[_SYNCED] = text, (text, revision)
    data = {
        "label": "Query",
        "placeholder": "Write a SELECT statement. Ctrl+Space suggests tables and columns.",
        "text": text,
        "revision": revision,
        "tables": {
            table["name"]: {column["name"]: column["type"].lower() for column in table["columns"]}
            for table in tables
        },
    }
    result = _editor(
        data=data,
        key=_COMPONENT,
        height=HEIGHT_PX,
        on_typed_change=lambda: None,
        on_run_change=lambda: None,
    )
    return text, bool(result.get("run"))
