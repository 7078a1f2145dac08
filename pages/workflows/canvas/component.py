"""Streamlit component that draws a workflow graph with React Flow.

The console serves the script itself. To build it, run `npm run build` in the `source` directory
next to this file.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any

import streamlit as st

from app.console.bundles import bundled_component

_canvas = bundled_component("chronos_canvas", "canvas", "show")


def canvas(
    graph: Mapping[str, Any],
    *,
    key: str,
    label: str,
    types: Sequence[str] = (),
    take: Callable[[dict[str, Any]], None] | None = None,
    selected: str = "",
) -> str:
    """Draw a workflow graph, and return the selected step, or "" unless exactly one is.

    Args:
        graph: the result of `CanvasState.data` or `graph_of`. Steps and edges can have a `state`
            with a `color`, a `note` and a `critical` flag, and steps a `detail` and an `error`.
        key: the Streamlit key of the element.
        label: a description of the graph for screen readers.
        types: the step types that the user can add.
        take: called with the user's edits before the page reruns. Without it, the graph is
            read-only.
        selected: the step that is selected when the graph opens.
    """
    chosen = f"{key}_chosen"

    def taken() -> None:
        if take and (edits := st.session_state[key].edits):
            st.session_state[chosen] = edits.get("chosen", "")
            take(edits)

    result = _canvas(
        data={
            **graph,
            "label": label,
            "selected": selected or st.session_state.get(chosen, ""),
            "types": list(types),
            "read_only": take is None or bool(graph.get("read_only")),
        },
        key=key,
        on_edits_change=taken,
        on_chosen_change=lambda: None,
    )
    return str((st.session_state.get(chosen, selected) if take else result.chosen) or "")
