"""Console page for dead letters (permanently failed runs) and for redriving them."""

from __future__ import annotations

from functools import partial
from operator import itemgetter
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.table import (
    Action,
    Column,
    Item,
    Link,
    Result,
    badge,
    confirm_each,
    lines,
    name_items,
    table,
    text,
    when,
)
from app.console.widgets.button_keys import is_click_current
from app.console.widgets.format import clock, localize_timestamps
from app.console.widgets.layout import header
from app.console.widgets.live import live, showing_errors
from app.console.widgets.time_range import TimeRange, time_range_control
from engine.core.english import counted
from engine.core.failure_text import failure_text
from pages.executions.rerun import redrive_options, rerun_dialog

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Dead letters",
    ":material/unsubscribe:",
    1,
    "Runs",
    keywords="failed dlq redrive retry resend again",
    needs="execution:read",
)
SHOWN: Final = 1_000
TABLE: Final = "dead_letters"
RECOVERED: Final = {None: "all", False: "still failing", True: "recovered"}


def render(console: Console) -> None:
    caption = f"Runs that failed permanently and have not been rerun · {console.times}"
    with header("Dead letters", caption):
        period = time_range_control(console, "7d")
    with st.container(horizontal=True, vertical_alignment="bottom", key="filters_dead"):
        target = st.text_input(
            "Target", key="dead_target", bind="query-params", placeholder="host:port", width=200
        )
        recovered = st.selectbox(
            "Jobs", list(RECOVERED), format_func=RECOVERED.__getitem__, key="dead_jobs", width=190
        )
        filters: types.RedriveRequest = {
            "namespace": console.namespace,
            "target": target.strip(),
            "recovered": recovered,
        }
        st.space("stretch")
        if console.may("execution:replay") and st.button("Rerun all", icon=":material/replay:"):
            # Runs that fail after this click are left out.
            ends: types.RedriveRequest = {"since": period.since, "until": period.end.isoformat()}
            _rerun_all(console, filters | ends)
    events = {"kind": "ended,queued", "namespace": console.namespace or None}
    live("dead_live", partial(_content, console, period, filters), events=events)


def _content(console: Console, period: TimeRange, filters: types.RedriveRequest) -> None:
    response = console.client.list_dead_letters(
        namespace=filters["namespace"],
        target=filters["target"],
        recovered=filters["recovered"],
        since=period.since,
        until=period.until,
        limit=SHOWN,
    )
    with st.expander("By target", key="dead_by_target"):
        _targets(console, response["targets"])
    _runs(console, response["dead_letters"], (filters, period.params))
    if response["total"] > SHOWN:
        total = f"{response['total']:,}{' or more' if response['more'] else ''}"
        st.caption(f"The latest {SHOWN:,} of {total} are listed. Rerun all includes the others.")
    if redrives := console.client.redrives.list()["redrives"]:
        st.markdown("**Redrives**")
        _redrives(console, redrives)


def _targets(console: Console, targets: list[types.DeadTarget]) -> None:
    zone = console.zone
    columns: list[Column[types.DeadTarget]] = [
        Column("Target", lambda row: text(row["target"], Link("", {"dead_target": row["target"]}))),
        Column("Runs", itemgetter("runs"), style="number"),
        Column("Jobs", itemgetter("jobs"), style="number"),
        Column("First", lambda row: when(row["first"], zone), is_minor=True),
        Column("Last", lambda row: when(row["last"], zone), is_minor=True),
        Column(
            "Latest error", lambda row: localize_timestamps(failure_text(row), zone), style="prose"
        ),
    ]
    identify = itemgetter("target", "target")
    table(console, targets, columns, key="dead_targets", noun="target", identify=identify)


def _runs(console: Console, letters: list[types.DeadLetter], filters: object) -> None:
    zone = console.zone

    def identify(row: types.DeadLetter) -> Item:
        scheduled = clock(row["scheduled_time"], zone)
        label = f"{row['namespace']}/{row['job_name']} at {scheduled}"
        return Item(row["execution_id"], label)

    columns: list[Column[types.DeadLetter]] = [
        Column(
            "Job",
            lambda row: lines(
                text(row["job_name"], Link("execution", {"id": row["execution_id"]})),
                row["namespace"],
            ),
            order=itemgetter("namespace", "job_name"),
        ),
        Column(
            "Ended", lambda row: when(row["completed_at"], zone), order=itemgetter("completed_at")
        ),
        Column("Target", itemgetter("target"), order=itemgetter("target"), is_minor=True),
        Column("Error", lambda row: localize_timestamps(failure_text(row), zone), style="prose"),
        Column(
            "Job now",
            lambda row: badge("recovered", "green") if row["recovered"] else badge("failing"),
            is_minor=True,
        ),
    ]
    rerun: Action[types.DeadLetter] = Action("Rerun", partial(rerun_dialog, console))
    table(
        console,
        letters,
        columns,
        key=TABLE,
        noun="run",
        identify=identify,
        actions=[rerun] if console.may("execution:replay") else [],
        filters=filters,
        empty="No dead letters: no run has failed permanently, or all such runs have been rerun.",
        is_main=True,
    )


@st.dialog("Rerun all")
def _rerun_all(console: Console, chosen: types.RedriveRequest) -> None:
    request = chosen | redrive_options()
    with showing_errors():
        preview = console.client.redrives.start(request, dry_run=True)
        st.caption(
            "The runs are rerun oldest first, using each job's current definition. This "
            f"takes {preview['lasts']} in total."
        )
        label = f"Rerun {counted(preview['total'], 'run')}"
        is_clicked = st.button(label, type="primary", key="dead_start")
        if not is_click_current(is_clicked, "rerun_all", preview["total"]):
            return
        started = console.carry_out(
            f"redrive_{sorted(request.items())}",
            lambda key: console.client.redrives.start(request, idempotency_key=key),
            "Redrive started",
        )
        if started is not None:
            st.rerun()


def _redrives(console: Console, redrives: list[types.Redrive]) -> None:
    def cancel(items: list[Item]) -> Result | None:
        name_items(items, "redrive")
        st.caption("No more runs are started. Those in progress continue.")
        request = console.client.redrives.cancel
        return confirm_each(
            console, items, request, noun="redrive", verb="Cancel", past="cancelled"
        )

    columns: list[Column[types.Redrive]] = [
        Column("State", lambda row: badge(row["state"])),
        Column("Progress", lambda row: f"{row['begun']:,} of {counted(row['total'], 'run')}"),
        Column("Per minute", itemgetter("per_minute"), style="number", is_minor=True),
        Column("Started", lambda row: when(row["started_at"], console.zone)),
        Column("By", itemgetter("by"), is_minor=True),
        Column("Note", itemgetter("note"), style="prose", is_minor=True),
    ]
    action: Action[types.Redrive] = Action(
        "Cancel", cancel, applies=lambda row: row["state"] == "running"
    )
    table(
        console,
        redrives,
        columns,
        key="redrives",
        noun="redrive",
        identify=lambda row: (row["id"], row["note"] or row["id"]),
        actions=[action] if console.may("execution:replay") else [],
        page_size=10,
    )
