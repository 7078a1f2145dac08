"""Console page behind the Costs report: prices, budgets, savings and the reasons for changes."""

from __future__ import annotations

from functools import cache, partial
from operator import itemgetter
from typing import TYPE_CHECKING, Final

import streamlit as st

from analytics.charts.units import dollars
from app.client.saving import create_or_replace
from app.console.page import Page
from app.console.panel import panel, parts
from app.console.session import Console
from app.console.table import (
    Cell,
    Column,
    Link,
    table,
    text,
)
from app.console.widgets.format import plain, status_badge
from app.console.widgets.layout import empty_state, header, section
from app.console.widgets.resource_form import ResourceForm, new_resource_button
from app.console.widgets.run_filter import RunFilter, run_links
from app.console.widgets.time_range import (
    CALENDAR_PRESETS,
    DAY_PRESETS,
    TimeRange,
    time_range_control,
)
from engine.core.english import counted
from engine.model.parameter import quote_literal
from pages.costs.bill import compare_bill

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Prices and budgets",
    ":material/payments:",
    13,
    "Reports",
    hidden=True,
    kinds=("rate", "budget"),
)
GROUPS: Final = {
    "Team": "team",
    "Namespace": "namespace",
    "Job": "job",
    "Target": "target",
    "Rate": "rate",
}
GROUP_LABELS: Final = {"Rate": "Price"}
UNGROUPED: Final = "(none)"
"""The name that the API gives to the runs that belong to no group."""
SHOWN_MAX: Final = 200
STATES: Final[dict[str, str]] = {
    "kept": "green",
    "nearly spent": "orange",
    "will be exceeded": "orange",
    "exceeded": "red",
}
STATE_LABELS: Final = {"kept": "within budget"}


def render(console: Console) -> None:
    report = partial(console.go, "reports", report="costs")
    with header("Prices and budgets", f"times in {console.zone}", parent=("Costs", report)):
        chosen = time_range_control(console, "month", presets=DAY_PRESETS)
        new_resource_button(console, "rate", "New price", _new_price)
    first, last = chosen.days
    period = chosen.preset if chosen.preset in CALENDAR_PRESETS else f"{first}..{last}"
    runs = RunFilter(TimeRange.of_days(first, last, console.zone))
    summary = console.client.cost.summary(
        period=period, timezone=console.zone, namespace=console.namespace
    )
    if not summary["total_cost"] and summary["unpriced_jobs"]:
        _first_rate(console, summary)
        return
    _total(summary)
    _change_reasons(console, period, summary)
    _groups(console, period, runs)
    if console.may("budget:read"):
        _budgets(console)
    _savings(console)
    if console.may("rate:read"):
        compare_bill(console)
        console.link("All prices", "resources", kind="Rates")
    if notice := summary.get("notice"):
        st.warning(notice, icon=":material/history:")
    if summary["unpriced_jobs"]:
        unpriced = counted(summary["unpriced_executions"], "run")
        jobs = counted(summary["unpriced_jobs"], "job")
        st.caption(
            f":material/info: {unpriced} of {jobs} have no cost, because no price applies to them."
        )


def _new_price(form: ResourceForm) -> None:
    services = form.console.client.cost.list_prices()["services"]
    titles = {"": "None: use my own prices"} | {price["name"]: price["title"] for price in services}
    form.show(
        {
            "name": {},
            "service": {"enum": [*titles], "x-option-labels": titles},
            "cpu_hour": {"x-label": "Dollars per CPU-hour"},
            "gib_hour": {"x-label": "Dollars per GiB-hour"},
            "jobs": {"x-placeholder": "All jobs"},
            "tags": {},
        }
    )
    form.show_remaining()
    if form.submit_button():
        form.close(form.save(form.values()))


def _first_rate(console: Console, summary: types.CostSummary) -> None:
    """Ask which service the jobs run on, in order to create the first price."""
    empty_state(
        "No prices are set yet",
        f"Set a price to see the cost of {counted(summary['unpriced_executions'], 'run')}.",
        key="costs",
    )
    prices = console.client.cost.list_prices()["services"]
    services = {price["title"]: price["name"] for price in prices}
    with section("Compute service", "published prices, without free tiers", key="rate"):
        with st.container(horizontal=True, vertical_alignment="bottom"):
            title = st.selectbox("Service", [*services])
            cpus = st.number_input("CPUs", 0.1, 1024.0, 1.0, 0.25)
            memory = st.number_input("Memory (MiB)", 64, 1 << 24, 512, 64)
        rate: types.RateRequest = {
            "name": "all",
            "service": services[title],
            "cpus": cpus,
            "memory": memory,
        }
        if st.button("Use these prices", type="primary", icon=":material/check:"):
            console.submit(
                "first_rate",
                lambda key: create_or_replace(console.client, "rates", rate, idempotency_key=key),
                "Prices saved",
            )
        st.caption("To set your own prices, or prices for particular jobs, choose **New price**.")


def _total(summary: types.CostSummary) -> None:
    if not summary["execution_count"] and not summary["total_cost"]:
        panel(parts.answer("Nothing ran in this period."), key="cost_total")
        return
    trend = summary["trend"]
    total = f"{counted(summary['execution_count'], 'run')} cost {dollars(summary['total_cost'])}."
    change = (
        f"That is {dollars(abs(trend['change']))} {'more' if trend['change'] > 0 else 'less'} than "
        f"in the same part of {trend['previous_period']}."
    )
    panel(parts.answer(total, change if trend["change"] else ""), key="cost_total")


def _change_reasons(console: Console, period: str, summary: types.CostSummary) -> None:
    change = summary["trend"]["change"]
    if not change:
        return
    name = period if period in CALENDAR_PRESETS else "period"
    is_open = st.toggle(
        f"Explain this {name}'s cost {'increase' if change > 0 else 'decrease'}",
        key="cost_why",
        bind="query-params",
    )
    if not is_open:
        return
    causes = console.client.cost.reasons(
        period=period, timezone=console.zone, namespace=console.namespace
    )
    caption = (
        f"{dollars(causes['total_cost'])}, compared with {dollars(causes['previous_cost'])} "
        f"in the same part of {causes['previous_period']}"
    )
    with section(plain(dollars(causes["change"], signed=True)), plain(caption), key="why"):
        for reason in causes["reasons"]:
            with st.container(horizontal=True, vertical_alignment="center"):
                amount = plain(dollars(reason["change"], signed=True))
                if reason["job_id"]:
                    st.markdown(f"**{amount}**", width="content")
                    console.link(plain(_name(reason)), "job", id=reason["job_id"])
                    st.markdown(plain(reason["summary"]))
                else:
                    st.markdown(
                        f"**{amount}** &nbsp; {plain(_name(reason))}: {plain(reason['summary'])}"
                    )
        if other_count := causes["others"]["count"]:
            other_change = dollars(causes["others"]["change"], signed=True)
            st.caption(plain(f"{other_change} from {other_count:,} others"))


def _name(entry: types.CostReason | types.Saving) -> str:
    return f"{entry['namespace']}/{entry['job_name']}" if entry["namespace"] else entry["job_name"]


def _costs_sql(console: Console, period: TimeRange, group: str, order: str) -> str:
    """Return a query for the costs of each group. `$zone` defines the table's days."""
    first, last = period.days
    scope = f" AND namespace = {quote_literal(console.namespace)}" if console.namespace else ""
    return (
        "-- The table has the last 366 days.\n"  # quoted
        f"SELECT {group}, sum(cost) AS cost, sum(runs) AS runs, sum(retries_cost) AS retries_cost\n"
        f"FROM costs\nWHERE day BETWEEN '{first}' AND '{last}'{scope}\n"
        f"  AND $zone IS NOT NULL -- the time zone in which days begin\n"
        f"GROUP BY 1\nORDER BY {order}"
    )


def _groups(console: Console, period: str, runs: RunFilter) -> None:
    """Show the cost by group: by team at first, or by job if no run belongs to a team."""

    @cache
    def costs_by(group: str) -> list[types.ChargebackEntry]:
        return console.client.cost.chargeback(
            group_by=GROUPS[group],
            period=period,
            timezone=console.zone,
            namespace=console.namespace,
        )["entries"]

    with section("Cost breakdown", key="cost_groups"):
        has_teams = any(
            entry["execution_count"] and entry["name"] != UNGROUPED for entry in costs_by("Team")
        )
        options = [group for group in GROUPS if has_teams or group != "Team"]
        group = st.segmented_control(
            "Group by",
            options,
            default="Team" if has_teams else "Job",
            required=True,
            format_func=lambda name: GROUP_LABELS.get(name, name),
            label_visibility="collapsed",
            key="cost_group",
            bind="query-params",
        )
        _group_table(console, group, costs_by(group))
        if group in ("Job", "Namespace"):  # the table `costs` has no other groups
            sql = _costs_sql(console, runs.period, GROUPS[group], "cost DESC")
            run_links(console, runs, sql, {"zone": console.zone})


def _group_table(console: Console, group: str, all_entries: list[types.ChargebackEntry]) -> None:
    entries, label = all_entries[:SHOWN_MAX], GROUP_LABELS.get(group, group)
    if not entries:
        st.caption("No run has a cost in this period.")
        return

    def name(entry: types.ChargebackEntry) -> Cell:
        if entry["name"] == UNGROUPED:
            return f"No {label.lower()}"
        is_job = group == "Job" and entry["execution_count"]
        return text(entry["name"], Link("job", {"id": entry["name"]}) if is_job else None)

    columns: list[Column[types.ChargebackEntry]] = [
        Column(label, name, order=itemgetter("name")),
        Column("Cost", lambda row: dollars(row["cost"]), order=itemgetter("cost"), style="number"),
        Column("Share", lambda row: f"{row['percentage']:.1f}%", style="number"),
        Column(
            "Runs",
            itemgetter("execution_count"),
            order=itemgetter("execution_count"),
            style="number",
        ),
        Column(
            "Cost of retries",
            lambda row: dollars(row["breakdown"].get("retries", 0)),
            order=lambda row: row["breakdown"].get("retries", 0),
            style="number",
            is_minor=True,
        ),
    ]
    table(
        console,
        entries,
        columns,
        key="cost_table",
        noun="group",
        identify=itemgetter("name", "name"),
        filters=group,
        page_size=10,
    )
    if len(all_entries) > SHOWN_MAX:
        st.caption(f"The {SHOWN_MAX} most expensive of {len(all_entries):,} are shown.")


def _budgets(console: Console) -> None:
    with section(
        "Budgets", "projected from the schedules and the cost of runs so far", key="budgets"
    ):
        for budget in console.client.cost.list_budget_states()["budgets"]:
            state = status_badge(
                STATE_LABELS.get(budget["state"], budget["state"]), STATES[budget["state"]]
            )
            st.markdown(
                f"**{plain(budget['name'])}** &nbsp; {state} &nbsp; {plain(budget['summary'])}"
            )
        with st.container(horizontal=True, vertical_alignment="center"):
            new_resource_button(console, "budget", "New budget")
            console.link("All budgets", "resources", kind="Budgets")


def _savings(console: Console) -> None:
    with section("Potential savings", "in the last 28 days", key="savings"):
        if not st.toggle("Look for savings", key="cost_savings", bind="query-params"):
            return
        savings = console.client.cost.list_savings()["savings"]
        savings = [saving for saving in savings if console.namespace in ("", saving["namespace"])]
        if not savings:
            st.caption("No savings were found. Only savings that pass a backtest are listed.")
        for saving in savings:
            with st.container(horizontal=True, vertical_alignment="center"):
                st.markdown(
                    f"**{plain(dollars(saving['saves']))}** &nbsp; {plain(saving['summary'])}"
                )
                console.link(plain(f"See {_name(saving)}"), "job", id=saving["job_id"])
            st.caption(plain(saving["tested"]))
