"""Shows the selected runs of a chart, and what is different about them."""

from __future__ import annotations

from operator import itemgetter
from typing import TYPE_CHECKING

import streamlit as st

from analytics.charts.units import format_cell
from analytics.charts.view_sql import measure_of
from app.console.session import Console
from app.console.table import Column, Link, badge, lines, table, text, when
from app.console.widgets.format import plain
from app.console.widgets.layout import section
from app.console.widgets.run_filter import links_row, open_in_sql
from app.console.widgets.view_chart import PeriodView
from pages.explore.controls import show_params

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def selected_runs(console: Console, spec: PeriodView, selected: types.SelectedRuns) -> None:
    """Show the differences beside the list of runs."""
    left, right = st.columns([2, 3])
    with left, section("What is different about these runs?", key="differences"):
        st.caption(f"{selected['total']:,} selected, compared with {selected['others']:,} others")
        _differences(selected)
    is_partial = selected["total"] > len(selected["runs"])
    with (
        right,
        section("Selected runs", f"the first {len(selected['runs'])}" * is_partial, key="selected"),
    ):
        _runs(console, spec, selected)
        with links_row():
            st.button(
                "Clear selection",
                type="tertiary",
                on_click=show_params,
                args=(spec.params(console),),
            )
            open_in_sql(console, selected["sql"])


def _differences(selected: types.SelectedRuns) -> None:
    for difference in selected["differences"]:
        shares = f"{difference['selected']:.0%} of these, {difference['others']:.0%} of the others"
        st.progress(
            difference["selected"] - difference["others"],
            f"**{plain(difference['text'])}**  \n:gray[{shares}]",
        )
        if same_runs := difference.get("same_runs"):
            st.caption(plain(f"For nearly the same runs: {'; '.join(same_runs)}"))
    if selected["differences"]:
        st.caption("Each run is compared with those of its own job. A lead does not prove a cause.")
    elif selected["total"] > 1 and selected["others"]:
        st.markdown(
            "**Nothing stands out.** No date, code, host, input, output, metric or concurrent "
            "job differs by more than chance would explain."
        )
    elif selected["total"] and selected["others"]:
        st.markdown("No metric of this run stands out. Select several runs to compare more.")
    else:
        st.markdown("Select at least two runs, and leave some to compare them with.")


def _runs(console: Console, spec: PeriodView, selected: types.SelectedRuns) -> None:
    measure = measure_of(spec.view.measure)
    columns: list[Column[types.SelectedRun]] = [
        Column(
            "Job",
            lambda run: lines(
                text(run["job"], Link("execution", {"id": run["id"]})), run["cause"] or ""
            ),
        ),
        Column(
            "Ended",
            lambda run: when(run["completed_at"], spec.period.zone),
            order=itemgetter("completed_at"),
        ),
        Column("Status", lambda run: badge(run["status"])),
        Column(
            measure.title,
            lambda run: format_cell(run["value"], measure.unit),
            order=itemgetter("value"),
            style="number",
        ),
    ]
    table(
        console,
        selected["runs"],
        columns[:-1] if measure.is_tally else columns,
        key="selected_runs",
        noun="run",
        identify=itemgetter("id", "job"),
        filters=dict(st.query_params),
        empty="No run is in the selection.",
        page_size=8,
    )
