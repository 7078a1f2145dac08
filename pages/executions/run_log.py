"""The Log tab of a run or step: its output, and the metrics and outputs that it reported."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

import streamlit as st

from analytics.charts.units import format_metric, metric_unit
from app.console.session import Console
from app.console.table import value_table
from app.console.widgets.differences import differences_table
from app.console.widgets.format import plain
from app.console.widgets.layout import section
from pages.executions.run_details import imported_under
from pages.executions.run_output import run_output

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

VALUES_SHOWN = 8
VALUE_CHARS = 400
VALUES_HEIGHT_PX = 280
"""Metrics or outputs beyond either limit scroll in a box of this height."""
IDENTIFIER = re.compile(r"0\d+|\d{16,}|\d+e\d+")
"""Numbers whose exact text may matter, such as a postcode, a long ID or a commit."""


def run_log(console: Console, execution: types.ExecutionDetail) -> None:
    """Show how a rerun differs from its original, the log or response, and the reported values."""
    if execution["replay_of"] and execution["differences"]:
        with section("Changed", "from the original run", key="run_changes"):
            differences_table(execution["differences"])
    run_output(console, execution)
    if (label := imported_under(execution)) is not None:
        st.caption(
            f":material/upload_file: Imported under the label {plain(label)}. This run "
            "happened in another system, so its attempts and request are not available."
        )
    reported_values(execution)


def reported_values(execution: types.ExecutionDetail) -> None:
    """Show the metrics of a run's last attempt, and then its other outputs."""
    attempts = execution.get("attempts_detail", [])
    outputs = attempts[-1].get("outputs", {}) if attempts else {}
    metrics = execution.get("metrics", {})
    groups = {
        "Metrics": {name: _metric_text(name, value) for name, value in metrics.items()},
        "Outputs": {
            name: text
            for name, text in outputs.items()
            if name not in metrics or IDENTIFIER.fullmatch(text)
        },
    }
    if not (titles := [title for title, values in groups.items() if values]):
        return
    for column, title in zip(st.columns(2, gap="medium"), titles, strict=False):
        with column, section(title, key=f"run_{title.lower()}"):
            rows = groups[title]
            is_long = len(rows) > VALUES_SHOWN or sum(map(len, rows.values())) > VALUE_CHARS
            with st.container(height=VALUES_HEIGHT_PX if is_long else "content", border=False):
                value_table(rows, key=f"reported_{title.lower()}", noun="name")


def _metric_text(name: str, value: float) -> str:
    """Format a metric in its unit. A plain number keeps all its digits."""
    unit = metric_unit(name)
    return f"{value:,.15g}" if unit == "number" else format_metric(value, unit)
