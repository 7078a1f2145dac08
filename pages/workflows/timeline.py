"""Gantt chart of the steps of one workflow run."""

from __future__ import annotations

from datetime import datetime
from typing import TYPE_CHECKING, Any, Final

import pandas as pd
import streamlit as st

from app.console.widgets.format import display_now
from engine.core.english import counted
from pages.workflows.states import COLORS, duration_of

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

STEPS_SHOWN: Final = 100
ROW_PX: Final = 32
AXIS_PX: Final = 110
_UNITS: Final = (("Hours", 3_600), ("Minutes", 60), ("Seconds", 1))


def step_bars(run: types.WorkflowRun, now: datetime) -> list[dict[str, Any]]:
    """Return a bar for each step that started in this run, in seconds since the first of them."""
    spans = sorted(
        (datetime.fromisoformat(text), name, state)
        for name, state in run["node_states"].items()
        if (text := state.get("started_at")) and state["status"] != "reused"
    )
    bars = []
    for started, name, state in spans:
        ended = state.get("ended_at") or run["ended_at"]
        end = datetime.fromisoformat(ended) if ended else max(now, started)
        bars.append(
            {
                "step": name,
                "status": state["status"],
                "start": (started - spans[0][0]).total_seconds(),
                "end": (end - spans[0][0]).total_seconds(),
                "duration": duration_of(state) or "–",
            }
        )
    return bars


def run_timeline(run: types.WorkflowRun) -> None:
    """Show when each step of a workflow run started and ended."""
    bars = step_bars(run, display_now())
    if not bars:
        st.caption("No step has started in this run.")
        return
    table = pd.DataFrame(bars)
    if len(bars) > STEPS_SHOWN:
        table = table.loc[(table["end"] - table["start"]).nlargest(STEPS_SHOWN).index].sort_index()
        st.caption(f"Showing the {STEPS_SHOWN} longest of {len(bars):,} steps.")
    longest = table["end"].max()
    unit, seconds = next((unit for unit in _UNITS if longest >= 2 * unit[1]), _UNITS[-1])
    table[["start", "end"]] /= seconds
    statuses = sorted({*table["status"]})
    colors = [COLORS.get(status, COLORS["pending"]) for status in statuses]
    chart = {
        "encoding": {
            "y": {"field": "step", "type": "nominal", "sort": None, "title": None},
            "x": {"field": "start", "type": "quantitative", "title": f"{unit} since the start"},
            "color": {
                "field": "status",
                "type": "nominal",
                "scale": {"domain": statuses, "range": colors},
                "legend": {"orient": "bottom", "title": None},
            },
            "tooltip": [{"field": field} for field in ("step", "status", "duration")],
        },
        "layer": [
            {
                "mark": {"type": "bar", "cornerRadius": 3, "height": 16},
                "encoding": {"x2": {"field": "end"}},
            },
            # A step that took almost no time would otherwise be invisible.
            {"mark": {"type": "tick", "thickness": 3, "size": 16, "opacity": 1}},
        ],
    }
    st.vega_lite_chart(
        table,
        chart,
        height=ROW_PX * len(table) + AXIS_PX,
        key="workflow_timeline",
        alt=f"Start and end of {counted(len(table), 'step')} of this run",
    )
