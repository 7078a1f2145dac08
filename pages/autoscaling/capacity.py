"""Console page for capacity planning: the workers needed for the next day, and a backtest."""

from __future__ import annotations

from functools import partial
from operator import itemgetter
from typing import TYPE_CHECKING, Final

import streamlit as st

from analytics.charts.model_charts import forecast_chart
from app.console.page import Page
from app.console.panel import element, panel, parts
from app.console.session import Console
from app.console.table import Column, table
from app.console.widgets.autoscalers import list_autoscalers, select_autoscaler
from app.console.widgets.explore import draw_chart
from app.console.widgets.format import clock, percent, plain
from app.console.widgets.layout import empty_state, header, section
from app.console.widgets.resource_form import edit_link, status_actions
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("Capacity plan", ":material/groups:", 14, "Reports", hidden=True, kinds=("scaler",))
NAMES_SHOWN: Final = 3
BACKTEST_RESULT: Final = "capacity_played"


def render(console: Console) -> None:
    with header(
        "Capacity plan",
        f"the workers needed for upcoming runs · {console.times}",
        parent=("Capacity", partial(console.go, "reports", report="capacity")),
    ):
        status_actions(console, "scaler", "autoscaler")
    summary = st.container()
    scaler = _scaler(console)
    namespaces = [console.namespace] if console.namespace else None
    plan = console.client.capacity.plan(scaler=scaler, namespace=namespaces)
    if plan["runs"] or plan["most"]:
        with summary:
            panel(parts.answer(*_summary(plan)), key="capacity_summary")
        _plan(console, plan)
        _hours(console, plan["hours"])
    else:
        hint = "Once a job is scheduled, this page shows how many workers its runs need."
        empty_state("No runs are due in the next day", hint, key="capacity")
    _backtest(console, scaler, namespaces)


def _scaler(console: Console) -> str | None:
    """Return the selected autoscaler, or None to plan all jobs with one worker per run."""
    autoscalers = list_autoscalers(console)
    if not autoscalers:
        jobs = f"the jobs in {plain(console.namespace)}" if console.namespace else "all jobs"
        st.caption(
            f"This plan covers {jobs} and assumes one worker per run. Create an autoscaler "
            "to describe your own workers."
        )
        return None
    name = select_autoscaler(console, autoscalers)
    edit_link(console, "scaler", name)
    return name


def _summary(plan: types.CapacityPlan) -> tuple[str, str]:
    """Return the peak number of workers, and the total work and its cost."""
    runs = f"{counted(plan['runs'], 'run')} of {counted(plan['jobs'], 'job')}"
    cost = "" if plan["cost"] is None else f", at a cost of {plan['cost']:,.2f}"
    return (
        f"The next day needs up to {counted(plan['most'], 'worker')}.",
        f"That is {plan['worker_hours']:,.1f} worker-hours for {runs}{cost}.",
    )


def _plan(console: Console, plan: types.CapacityPlan) -> None:
    with section("Workers needed over the next day", key="capacity_plan"):
        chart = forecast_chart(
            "Workers needed", "number", plan["points"], console.zone, requested="workers"
        )
        draw_chart(chart, key="capacity_chart")
        if plan["unlearned"]:
            st.caption(
                f"No run history for {counted(plan['unlearned'], 'job')}. The plan assumes that "
                "such a job takes as long as the other jobs, or a minute if no job has run."
            )
        if shifted := plan.get("shifted"):
            st.caption(
                f"The durations of {counted(shifted, 'job')} changed in the last 28 days. The plan "
                "uses the new level."
            )


def _hours(console: Console, hours: list[types.CapacityHour]) -> None:
    with section("Upcoming runs", "by hour, with the busiest jobs first", key="capacity_hours"):
        columns: list[Column[types.CapacityHour]] = [
            Column("From", lambda hour: clock(hour["at"], console.zone)),
            Column("Workers", itemgetter("workers"), order=itemgetter("workers"), style="number"),
            Column("Runs", itemgetter("runs"), order=itemgetter("runs"), style="number"),
            Column("Busiest jobs", lambda hour: _names(hour["jobs"]), style="prose", is_minor=True),
        ]
        identify = itemgetter("at", "at")
        table(console, hours, columns, key="hours", noun="hour", identify=identify, page_size=12)


def _names(jobs: list[types.CapacityJob]) -> str:
    return ", ".join(
        f"{job['job_name']} ({_minutes(job['busy_minutes'])})" for job in jobs[:NAMES_SHOWN]
    )


def _minutes(minutes: float) -> str:
    return f"{minutes:,.0f} min" if minutes >= 1 else "under 1 min"


def _backtest(console: Console, scaler: str | None, namespaces: list[str] | None) -> None:
    with section(
        "Comparison with reactive scaling",
        "a simulation of the last seven days",
        key="capacity_past",
    ):
        if st.button("Run simulation", icon=":material/replay:", key="capacity_play"):
            with st.spinner("Simulating the runs of the last seven days"):
                played = console.client.capacity.backtest(scaler=scaler, namespace=namespaces)
            st.session_state[BACKTEST_RESULT] = (scaler, namespaces), played
        tested, backtest = st.session_state.get(BACKTEST_RESULT, (None, None))
        if backtest is None or tested != (scaler, namespaces):
            st.caption(
                "Compare this plan with reactive scaling, which follows the number of "
                "running and waiting runs."
            )
            return
        st.markdown(plain(f"{backtest['why'][0].upper()}{backtest['why'][1:]}."))
        if backtest["planned"]:
            outcomes = {"Planned": backtest["planned"], "Reactive": backtest["reactive"]}
            lines = (parts.line(name, _result(outcome)) for name, outcome in outcomes.items())
            panel(element("div", *lines), key="capacity_results")


def _result(outcome: types.CapacityResult) -> str:
    return (
        f"{outcome['worker_hours']:,.1f} worker-hours · "
        f"mean wait {outcome['wait_mean_s']:,.1f} s · "
        f"{percent(outcome['late'])} late runs · {counted(outcome['changes'], 'scaling change')}"
    )
