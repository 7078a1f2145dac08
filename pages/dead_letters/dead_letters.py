"""Console page for dead letters (permanently failed runs) and for redriving them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import pandas as pd
import streamlit as st

from app.client.errors import ApiError
from app.console.page import Page
from app.console.session import Console, show_failure
from app.console.widgets.format import clock, localize_timestamps, plain
from app.console.widgets.layout import card, confirm_button, empty_state, header
from app.console.widgets.moments import moment_field
from app.console.widgets.rows import link_column
from engine.core.english import counted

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
SHOWN: Final = 500
RECOVERED: Final = {None: "all", False: "still failing", True: "recovered"}
STATES: Final = {"running": "blue", "done": "green", "cancelled": "gray"}


def render(console: Console) -> None:
    namespace = console.namespace
    runs = f"runs in {namespace}" if namespace else "runs"
    caption = f"{runs} that failed permanently and have not been rerun · {console.times}"
    with header("Dead letters", caption):
        if st.button("Refresh", icon=":material/refresh:"):
            st.rerun()
    filters = _filters(console, namespace)
    if filters is None:
        return
    response = console.client.list_dead_letters(
        namespace=filters["namespace"],
        target=filters["target"],
        recovered=filters["recovered"],
        since=filters["since"],
        limit=SHOWN,
    )
    if response["total"]:
        # use the target's canonical name
        filter_target = filters["target"] and response["targets"][0]["target"]
        filters |= {
            "target": _target(console, response) or filter_target,
            "since": response["since"],
        }
        _runs(console, response, filters)
    else:
        empty_state(
            "No dead letters",
            "No run has failed permanently, or all such runs have been rerun.",
            key="dead_letters",
        )
    _redrives(console)


def _filters(console: Console, namespace: str) -> types.RedriveRequest | None:
    """Show the dead letter filters and return their values, or None if a time is invalid."""
    with st.container(horizontal=True, vertical_alignment="bottom", key="filters_dead"):
        target = st.text_input(
            "Target", key="dead_target", bind="query-params", placeholder="host:port", width=200
        )
        recovered = st.selectbox(
            "Jobs", list(RECOVERED), format_func=RECOVERED.__getitem__, key="dead_jobs", width=190
        )
        since = moment_field("Since", console.zone, placeholder="a week ago", key="dead_since")
    if since is None:
        return None
    return {
        "namespace": namespace,
        "target": target.strip(),
        "recovered": recovered,
        "since": since or None,
    }


def _target(console: Console, response: types.DeadLetters) -> str:
    """Show the number of dead letters per target, and return the selected target or ""."""
    rows = response["targets"]
    more = ", and more" if response["more"] else ""
    with card("By target", f"{counted(response['total'], 'run')}{more}", key="dead_targets"):
        table = pd.DataFrame(
            {
                "target": [row["target"] for row in rows],
                "runs": [row["runs"] for row in rows],
                "jobs": [row["jobs"] for row in rows],
                "first": [clock(row["first"], console.zone) for row in rows],
                "last": [clock(row["last"], console.zone) for row in rows],
                "latest error": [localize_timestamps(row["error"], console.zone) for row in rows],
            }
        )
        event = st.dataframe(
            table,
            hide_index=True,
            key=f"dead_targets_table_{console.namespace}",
            on_select="rerun",
            selection_mode="single-row",
            row_height=36,
            alt=f"{counted(len(rows), 'target')}, the one with the most failed runs first",
        )
    chosen = [index for index in event["selection"]["rows"] if index < len(rows)]
    return rows[chosen[0]]["target"] if chosen else ""


def _runs(console: Console, response: types.DeadLetters, filters: types.RedriveRequest) -> None:
    target = filters["target"]
    rows = [row for row in response["dead_letters"] if target in ("", row["target"])]
    with card("Runs", "newest first; select some runs, or rerun all of them", key="dead_runs"):
        table = pd.DataFrame(
            {
                "job": [f"{row['namespace']}/{row['job_name']}" for row in rows],
                "ended": [clock(row["completed_at"], console.zone) for row in rows],
                "target": [row["target"] for row in rows],
                "attempts": [row["attempts"] for row in rows],
                "job recovered": [row["recovered"] for row in rows],
                "error": [localize_timestamps(row["error"], console.zone) for row in rows],
            }
        )
        key = f"dead_runs_table_{filters['namespace']}_{target}"
        ids = [row["execution_id"] for row in rows]
        event = st.dataframe(
            table,
            hide_index=True,
            key=key,
            column_config={"job": link_column(console, "execution", ids, key=key)},
            on_select="rerun",
            selection_mode="multi-row",
            row_height=36,
            alt=f"{counted(len(rows), 'run')} that failed permanently",
        )
        chosen = [rows[index] for index in event["selection"]["rows"] if index < len(rows)]
        if len(chosen) == 1 and st.button("Open run", icon=":material/receipt_long:"):
            console.go("execution", id=chosen[0]["execution_id"])
        if console.may("execution:replay"):
            selected = [row["execution_id"] for row in chosen]
            _form(console, {"executions": selected} if selected else filters)


def _form(console: Console, chosen: types.RedriveRequest) -> None:
    with st.container(horizontal=True, vertical_alignment="bottom"):
        pace = st.number_input("Rate per minute", 1, 60_000, 60, key="dead_pace", width=140)
        note = st.text_input("Note", key="dead_note", max_chars=200)
    request: types.RedriveRequest = {**chosen, "per_minute": pace, "note": note}
    try:
        preview = console.client.redrives.start(request, dry_run=True)
    except ApiError as error:
        show_failure(error)
        return
    st.caption(
        "The runs are rerun oldest first, using each job's current definition. This "
        f"takes {preview['lasts']} in total."
    )
    label = f"Rerun {counted(preview['total'], 'run')}"
    if st.button(label, type="primary", icon=":material/replay:", key="dead_start"):
        started = console.carry_out(
            f"redrive_{sorted(request.items())}",
            lambda key: console.client.redrives.start(request, idempotency_key=key),
            "Redrive started",
        )
        if started is not None:
            st.rerun()


def _redrives(console: Console) -> None:
    rows = console.client.redrives.list()["redrives"]
    if not rows:
        return
    with card("Redrives", key="redrives"):
        table = pd.DataFrame(
            {
                "state": [[row["state"]] for row in rows],
                "progress": [row["begun"] / max(1, row["total"]) for row in rows],
                "runs": [row["total"] for row in rows],
                "rate per minute": [row["per_minute"] for row in rows],
                "started": [clock(row["started_at"], console.zone) for row in rows],
                "started by": [row["by"] for row in rows],
                "note": [row["note"] for row in rows],
            }
        )
        st.dataframe(
            table,
            hide_index=True,
            key="redrives_table",
            row_height=36,
            alt=f"{counted(len(rows), 'redrive')}, the newest first",
            column_config={
                "state": st.column_config.MultiselectColumn(
                    options=list(STATES), color=list(STATES.values())
                ),
                "progress": st.column_config.ProgressColumn(format="percent"),
            },
        )
        for row in rows:
            if row["state"] == "running":
                _cancel_button(console, row)


def _cancel_button(console: Console, row: types.Redrive) -> None:
    def cancel() -> None:
        done = console.carry_out(
            f"cancel_{row['id']}",
            lambda key: console.client.redrives.cancel(row["id"], idempotency_key=key),
            "Cancelled",
        )
        if done is not None:
            st.rerun()

    effect = f"{counted(row['left'], 'run')} will not be rerun."
    label = f"Cancel {plain(row['note']) or row['id']}"
    confirm_button(label, f"cancel_{row['id']}", effect, cancel, ":material/close:")
