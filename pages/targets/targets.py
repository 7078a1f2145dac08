"""Console page for the endpoints that jobs call: their health and circuit breakers."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final, Literal

import streamlit as st

from analytics.charts.units import milliseconds
from app.console.page import Page
from app.console.panel import panel, parts
from app.console.session import Console
from app.console.table import Column, Link, badge, table, text
from app.console.widgets.button_keys import subject_key
from app.console.widgets.format import clock, percent, plain, status_badge
from app.console.widgets.layout import empty_state, header, section
from app.console.widgets.resource_form import new_resource_button
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Circuit breakers",
    ":material/target:",
    15,
    "Reports",
    hidden=True,
    needs="execution:read",
    kinds=("target",),
)
LENGTHS: Final = ("15m", "1h", "4h", "1d")
COLORS: Final = {"open": "orange", "half-open": "yellow", "closed": "green"}
LABELS: Final = {"open": "blocked", "half-open": "testing", "closed": "allowed"}
"""Labels that describe the effect of each circuit breaker state on calls to the endpoint."""


def render(console: Console) -> None:
    report = partial(console.go, "reports", report="endpoints")
    with header("Circuit breakers", "the last 15 minutes", parent=("Endpoints", report)):
        if console.may("target:read"):
            console.link("Show limits", "resources", kind="Targets")
        new_resource_button(console, "target", "New limit")
    targets = console.client.targets.usage(namespace=console.namespace or None)["targets"]
    if not targets:
        empty_state(
            "No endpoint was called recently",
            "Once a job runs, its server appears here with its error rate and latency.",
            key="targets",
        )
        return
    panel(parts.answer(_summary(targets)), key="target_summary")
    for target in targets:
        if target["reason"] or target["by"]:
            _notice(console, target)
    _table(console, targets)
    left, right = st.columns([3, 2], gap="large")
    with left:
        names = [target["target"] for target in targets]
        chosen = st.selectbox("Endpoint", names, key="target", bind="query-params")
        _jobs(console, next(target for target in targets if target["target"] == chosen))
        console.link("Show outstanding work", "work", work_view="List", work_target=chosen)
    if console.may("target:update"):
        with right:
            _switch(console, chosen)


def _summary(targets: list[types.TargetUse]) -> str:
    blocked = sum(target["state"] != "closed" for target in targets)
    if not blocked:
        return "No endpoint is blocked."
    return f"Calls to {blocked:,} of {counted(len(targets), 'endpoint')} are held back."


def _notice(console: Console, target: types.TargetUse) -> None:
    """Show why a target's circuit breaker is open or was set manually."""
    by = f" by {target['by']}" if target["by"] else ""
    until = f" until {clock(target['until'], console.zone)}" if target["until"] else ""
    since = f"since {clock(target['since'], console.zone)}"
    reason = f": {plain(target['reason'])}" if target["reason"] else ""
    badge = status_badge(LABELS[target["state"]] + by, COLORS[target["state"]])
    waiting = f" · {counted(target['waiting'], 'run')} waiting" if target["waiting"] else ""
    st.markdown(f"{badge} **{plain(target['target'])}** {since}{until}{reason}{waiting}")


def _table(console: Console, targets: list[types.TargetUse]) -> None:
    def number(title: str, name: str, show: Callable[[Any], str] = "{:,}".format) -> Column[Any]:
        return Column(title, lambda row: show(row[name]), order=itemgetter(name), style="number")

    columns: list[Column[types.TargetUse]] = [
        Column("Endpoint", lambda row: text(row["target"], Link("", {"target": row["target"]}))),
        Column("State", lambda row: badge(LABELS[row["state"]], COLORS[row["state"]])),
        number("Calls", "calls"),
        number("Failed", "error_rate", percent),
        number("Median", "p50_ms", milliseconds),
        number("99th percentile", "p99_ms", milliseconds),
        number("Running", "running"),
        number("Waiting", "waiting"),
        number("Jobs", "jobs_total"),
    ]
    identify = itemgetter("target", "target")
    table(
        console, targets, columns, key="targets", noun="endpoint", identify=identify, page_size=15
    )


def _jobs(console: Console, target: types.TargetUse) -> None:
    with section("Jobs that call it", counted(target["jobs_total"], "job"), key="target_jobs"):
        if not target["jobs"]:
            st.caption("None of its jobs ran recently.")
        for name in target["jobs"]:
            console.link(plain(name), "job", id=name)
        if more := target["jobs_total"] - len(target["jobs"]):
            st.caption(f"And {counted(more, 'other')}.")


def _switch(console: Console, target: str) -> None:
    with section("Circuit breaker", key="target_switch"):
        st.caption(
            "Chronos blocks an endpoint that keeps failing, and allows calls again once it "
            "recovers. **Block** makes runs wait instead of calling it. **Allow** lets them call "
            "it even if it fails. After the chosen duration, Chronos decides again."
        )
        length = st.pills("Duration", LENGTHS, default="1h", required=True, key="target_for")
        reason = st.text_input("Reason", max_chars=200, key="target_reason")
        document: types.SwitchRequest = {"target": target, "for": length, "reason": reason}
        row = st.container(horizontal=True)
        if row.button("Block", icon=":material/block:", key=subject_key("target_open", target)):
            _carry_out(console, "open", document)
        if row.button("Allow", icon=":material/check:", key=subject_key("target_close", target)):
            _carry_out(console, "close", document)


def _carry_out(
    console: Console, action: Literal["open", "close"], document: types.SwitchRequest
) -> None:
    console.submit(
        f"{action}_{sorted(document.items())}",
        lambda key: console.client.targets.switch(action, document, idempotency_key=key),
        "Calls are blocked" if action == "open" else "Calls are allowed",
    )
