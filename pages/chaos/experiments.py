"""Console page for chaos experiments, which inject faults to test how jobs cope."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from analytics.charts.units import milliseconds
from app.client.errors import Unreachable
from app.console.page import Page
from app.console.session import Console
from app.console.table import Cell, Column, static_table, when
from app.console.widgets.button_keys import resource_key
from app.console.widgets.explore import draw_chart
from app.console.widgets.format import clock, plain, status_badge
from app.console.widgets.layout import confirm_button, empty_state, header, section, unreachable
from app.console.widgets.resource_form import edit_link, in_chosen_namespace, status_actions
from app.console.widgets.states import select_status
from engine.model.faults import FAULTS
from pages.chaos.experiment_chart import experiment_charts

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Chaos experiments",
    ":material/science:",
    12,
    "Settings",
    needs="experiment:read",
    keywords="chaos fault injection game day resilience outage",
    kinds=("experiment",),
)
ACTIVE_STATES: Final = ("begins", "running")
STATES: Final = {
    "held": "green",
    "new": "violet",
    "begins": "blue",
    "running": "blue",
    "stopped": "yellow",
    "unknown": "orange",
    "broken": "red",
    "off": "gray",
}
LABELS: Final = {
    "held": "passed",
    "new": "not run yet",
    "begins": "starting",
    "unknown": "inconclusive",
    "broken": "failed",
    "off": "disabled",
}
NODES: Final = {"follower": "one follower node", "leader": "the leader"}
SHOWN: Final = 5
PACE: Final = "2s"
MEASURES: Final = {
    "runs": "finished",
    "failed": "failed",
    "retried": "retried",
    "missed": "missed",
    "unrecorded": "no record",
}


def render(console: Console) -> None:
    experiments = console.client.experiments.list_states()["experiments"]
    with header(
        "Chaos experiments",
        f"test how jobs cope with injected faults · {console.times}",
    ):
        if any(status["state"] in ACTIVE_STATES for status in experiments) and console.may(
            "experiment:run"
        ):
            _stop_button(
                console,
                "",
                "Stop all",
                lambda key: console.client.experiments.stop_all(idempotency_key=key),
            )
        status_actions(console, "experiment", "experiment")
    experiments = [
        status for status in experiments if in_chosen_namespace(console, status["experiment"])
    ]
    if not experiments:
        empty_state(
            "No chaos experiment yet",
            "A chaos experiment injects faults into targets or nodes for a limited time, "
            "to test how your jobs cope. It ends automatically.",
            key="experiments",
        )
        return
    columns: list[Column[types.ExperimentStatus]] = [
        Column(
            "Started", lambda row: when(row["begun_at"], console.zone), order=itemgetter("begun_at")
        ),
        Column(
            "Runs",
            lambda row: row["during"]["runs"],
            order=lambda row: row["during"]["runs"],
            style="number",
            is_minor=True,
        ),
        Column(
            "Failed",
            lambda row: row["during"]["failed"],
            order=lambda row: row["during"]["failed"],
            style="number",
        ),
        Column(
            "Skipped",
            lambda row: row["during"].get("skipped"),
            order=lambda row: row["during"].get("skipped"),
            style="number",
            is_minor=True,
        ),
        Column(
            "Latest event",
            lambda row: row["notes"][-1]["text"] if row["notes"] else "",
            style="prose",
            is_minor=True,
        ),
    ]
    selected = select_status(console, "experiment", experiments, columns, STATES, labels=LABELS)
    chosen, runs = selected["experiment"], selected["state"] in ACTIVE_STATES
    with section(plain(chosen), "", key="experiment"):
        st.fragment(run_every=PACE if runs else None, key="experiment_live")(_report)(
            console, chosen, runs
        )
        if not runs:
            _begin(console, chosen)
        edit_link(console, "experiment", chosen)


def _report(console: Console, name: str, runs: bool) -> None:
    """Show a chaos experiment's verdict and measurements, updating while it runs."""
    try:
        status = console.client.experiments.status(name)
        over_time = console.client.experiments.timeline(name)
    except Unreachable as error:  # the experiment may be disrupting this very node
        unreachable(error)
        return
    if runs and status["state"] not in ACTIVE_STATES:
        st.rerun()
    if not status["notes"]:
        st.caption("The experiment is starting." if runs else "The experiment has not run yet.")
        return
    last, label = plain(status["notes"][-1]["text"]), LABELS.get(status["state"], status["state"])
    st.markdown(f"{status_badge(label, STATES[status['state']])} {last}")
    if over_time["since"]:
        for chart in experiment_charts(over_time, console.zone):
            draw_chart(chart, key=f"experiment_{chart.shape}", height=180)
    periods: list[Any] = [status["before"], status["during"]]
    values: dict[str, Sequence[Cell]] = {
        "period": ["before", "during"],
        **{title: [period[name] for period in periods] for name, title in MEASURES.items()},
        "start delay (p99)": [milliseconds(period["late_ms"]) for period in periods],
    }
    static_table(values, key="experiment_outcomes", noun="period")
    for note in status["notes"]:
        st.caption(f"{clock(note['at'], console.zone)} · {plain(note['text'])}")
    if runs and console.may("experiment:run"):
        _stop_button(
            console,
            name,
            "Stop",
            lambda key: console.client.experiments.stop(name, idempotency_key=key),
        )


def _begin(console: Console, name: str) -> None:
    """Describe what a chaos experiment will do, and start it after confirmation."""
    if not console.may("experiment:run"):
        return
    spec = console.client.experiments.read(name)
    effect = FAULTS[spec["fault"]].description.format(
        jobs=plain(", ".join(spec["jobs"][:SHOWN])),
        node=plain(NODES.get(spec["node"], spec["node"])),
        peers=plain(", ".join(spec["peers"]) or "all others"),
    )

    def begin() -> None:
        _carry_out(
            console,
            name,
            "Start experiment",
            lambda key: console.client.experiments.run(name, idempotency_key=key),
        )

    confirm_button(
        "Start experiment",
        resource_key("begin", spec),
        f"For {spec['duration']}, {effect}.",
        begin,
        ":material/play_arrow:",
    )


def _stop_button(console: Console, name: str, label: str, act: Callable[[str], object]) -> None:
    if st.button(label, icon=":material/stop_circle:", key=f"{label}_{name}"):
        _carry_out(console, name, label, act)


def _carry_out(console: Console, name: str, label: str, act: Callable[[str], object]) -> None:
    console.submit(f"{label}_{name}", act, "Request sent to the leader")
