"""Gantt chart of the steps of one workflow run."""

from __future__ import annotations

from datetime import datetime
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from analytics.charts.parts import LEGEND, Figure, escape_for_plotly, layout
from analytics.charts.plot import name_tick
from app.console.chart import plotly_figure
from app.console.widgets.format import display_now
from engine.core.english import counted
from pages.workflows.states import COLORS, duration_of

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

STEPS_SHOWN: Final = 100
ROW_PX: Final = 32
AXIS_PX: Final = 90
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
    if len(bars) > STEPS_SHOWN:
        st.caption(f"Showing the {STEPS_SHOWN} longest of {len(bars):,} steps.")
        longest = sorted(bars, key=lambda bar: bar["start"] - bar["end"])[:STEPS_SHOWN]
        bars = sorted(longest, key=lambda bar: bar["start"])
    alt = f"Start and end of {counted(len(bars), 'step')} of this run"
    plotly_figure(_figure(bars), key="workflow_timeline", alt=alt)


def _figure(bars: list[dict[str, Any]]) -> Figure:
    latest = max(bar["end"] for bar in bars)
    unit, seconds = next((unit for unit in _UNITS if latest >= 2 * unit[1]), _UNITS[-1])
    traces = []
    for status in sorted({bar["status"] for bar in bars}):
        own = {row: bar for row, bar in enumerate(bars) if bar["status"] == status}
        color = COLORS.get(status, COLORS["pending"])
        traces.append(
            {
                "type": "bar",
                "orientation": "h",
                "name": status,
                "y": [*own],
                "width": 0.45,
                "base": [bar["start"] / seconds for bar in own.values()],
                "x": [(bar["end"] - bar["start"]) / seconds for bar in own.values()],
                # The outline keeps a step visible that took almost no time.
                "marker": {"color": color, "line": {"color": color, "width": 2}},
                "hovertext": [
                    escape_for_plotly(f"{bar['step']}: {status}, {bar['duration']}")
                    for bar in own.values()
                ],
                "hoverinfo": "text",
            }
        )
    frame: dict[str, Any] = layout(ROW_PX * len(bars) + AXIS_PX) | {
        "barmode": "overlay",
        "showlegend": True,
    }
    frame["legend"] = LEGEND | {"y": 0, "yanchor": "top"}
    frame["xaxis"] |= {"side": "top", "title": {"text": f"{unit} since the start"}}
    frame["yaxis"] |= {
        "range": [len(bars) - 0.5, -0.5],
        "tickvals": [*range(len(bars))],
        "ticktext": [name_tick(bar["step"]) for bar in bars],
        "showgrid": False,
    }
    return {"data": traces, "layout": frame}
