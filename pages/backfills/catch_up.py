"""Console page for backfills, and for runs that were missed while there was no leader."""

from __future__ import annotations

from operator import itemgetter
from typing import TYPE_CHECKING, Final, Literal, cast

import streamlit as st

from analytics.charts.clock import format_in_zone
from analytics.charts.units import milliseconds
from app.client.errors import ApiError
from app.console.page import Page
from app.console.session import Console, show_failure
from app.console.table import Column, Link, badge, lines, table, text, when
from app.console.widgets.button_keys import is_click_current
from app.console.widgets.format import clock, plain
from app.console.widgets.groups import job_choice
from app.console.widgets.layout import card, confirm_button, empty_state, header
from app.console.widgets.moments import moment_field
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Backfills",
    ":material/event_repeat:",
    3,
    "Jobs",
    keywords="backfill missed rerun past catch-up",
)
PREVIEWED_RANGE: Final = "_backfill_previewed_range"
"""Session state key for the times that the preview covered, because "now" moves until the click."""
WHICH: Final[dict[Literal["undone", "skipped", "failed", "all"], str]] = {
    "undone": "skipped or failed",
    "skipped": "skipped",
    "failed": "failed",
    "all": "all scheduled times",
}


def render(console: Console) -> None:
    with header("Backfills", console.times):
        pass
    left, right = st.columns([2, 1])
    with left:
        _missed(console)
        _backfills(console)
    if console.may("backfill:create"):
        with right:
            _form(console)


def _missed(console: Console) -> None:
    response = console.client.list_missed()
    rows = [
        row
        for row in response["missed"]
        if console.namespace in ("", row["namespace"]) and not row.get("is_heartbeat")
    ]
    with card("Missed runs", "last 7 days", key="missed"):
        if not rows:
            st.caption(
                "None among the latest missed runs of all namespaces."
                if response["more"]
                else "None. A run is missed if the cluster is down at its scheduled time and "
                "does not catch up on it."
            )
            return
        more = " and more" if response["more"] else ""
        st.markdown(f"**{counted(sum(row['fires'] for row in rows), 'missed run')}**{more}")
        columns: list[Column[types.MissedRange]] = [
            Column(
                "Job",
                lambda row: lines(
                    text(row["job_name"], Link("job", {"id": row["job_id"]})), row["namespace"]
                ),
                order=itemgetter("job_name"),
            ),
            Column("Runs", itemgetter("fires"), order=itemgetter("fires"), style="number"),
            Column(
                "First", lambda row: when(row["first"], console.zone), order=itemgetter("first")
            ),
            Column(
                "Last",
                lambda row: when(row["last"], console.zone),
                order=itemgetter("last"),
                is_minor=True,
            ),
            Column(
                "Reason", lambda row: _short_reason(row["reason"]), style="prose", is_minor=True
            ),
        ]
        if console.may("backfill:create"):
            columns.append(Column("Action", lambda row: text("Backfill", _form_link(console, row))))
        table(
            console,
            rows,
            columns,
            key="missed_table",
            noun="missed period",
            identify=itemgetter("execution_id", "job_name"),
            page_size=10,
        )


def _short_reason(reason: str) -> str:
    """Return a skip reason without the part that the table's other columns already show.

    >>> reason = "missed: 3 fire times while no leader could decide (missed_run_policy ignore)"
    >>> _short_reason(reason)
    'no leader could decide (missed_run_policy ignore)'
    """
    return reason.partition(" while ")[2] or reason.removeprefix("missed: ")


def _form_link(console: Console, row: types.MissedRange) -> Link:
    """Return the link that fills in the backfill form for missed runs."""
    job = f"{row['namespace']}/{row['job_name']}"
    return Link("", {"job": job, "from": format_in_zone(row["first"], console.zone)})


def _backfills(console: Console) -> None:
    rows = [
        row
        for row in console.client.backfills.list()["backfills"]
        if console.namespace in ("", row["job_name"].partition("/")[0])
    ]
    with card("Backfills", key="backfills"):
        if not rows:
            empty_state(
                "No backfills yet",
                "A backfill runs a job for past scheduled times: the skipped ones, "
                "the failed ones, or all of them.",
                key="backfills",
            )
            return
        columns: list[Column[types.Backfill]] = [
            Column(
                "Job",
                lambda row: lines(
                    text(row["job_name"], Link("job", {"id": row["job_id"]}))
                    if row["job_name"]
                    else "(deleted job)",
                    row["note"] or row["reason"],
                ),
                style="prose",
            ),
            Column(
                "State",
                lambda row: lines(badge(row["state"]), row["by"]),
                order=itemgetter("state"),
            ),
            Column(
                "Started",
                lambda row: f"{row['begun']:,} of {counted(row['total'], 'run')}",
                order=itemgetter("total"),
            ),
            Column("Failed", itemgetter("failed"), order=itemgetter("failed"), style="number"),
            Column(
                "From",
                lambda row: when(row["from"], console.zone),
                order=itemgetter("from"),
            ),
            Column(
                "Until",
                lambda row: when(row["until"], console.zone),
                order=itemgetter("until"),
            ),
        ]
        table(
            console,
            rows,
            columns,
            key="backfills_table",
            noun="backfill",
            identify=itemgetter("id", "job_name"),
            page_size=10,
        )
        for row in rows:
            if row["state"] == "running":
                _cancel_button(console, row)


def _cancel_button(console: Console, row: types.Backfill) -> None:
    def cancel() -> None:
        done = console.carry_out(
            f"cancel_{row['id']}",
            lambda key: console.client.backfills.cancel(row["id"], idempotency_key=key),
            "Cancelled",
        )
        if done is not None:
            st.rerun()

    left = row["total"] - row["begun"]
    effect = f"{counted(left, 'run')} of **{plain(row['job_name'])}** will not be started."
    label = f"Cancel {plain(row['job_name'])}"
    confirm_button(label, f"cancel_{row['id']}", effect, cancel, ":material/close:")


def _form(console: Console) -> None:
    for name in ("job", "from"):
        if linked := st.query_params.pop(name, None):
            st.session_state[f"backfill_{name}"] = linked
    with card("New backfill", key="backfill_form"):
        ref = job_choice(console, key="backfill_job")
        which = st.selectbox(
            "Runs to include", list(WHICH), format_func=WHICH.__getitem__, key="backfill_which"
        )
        since = moment_field(
            "From", console.zone, placeholder="yesterday 02:00", key="backfill_from"
        )
        until = moment_field("Until", console.zone, key="backfill_until")
        parallel = st.number_input("Concurrent runs", 1, 100, 1, key="backfill_parallel")
        note = st.text_input("Note", key="backfill_note", max_chars=200)
        if not ref or not since or until is None:
            st.caption("Choose a job and a start time to preview what would run.")
            return
        request: types.BackfillRequest = {
            "from": since,
            "which": which,
            "parallel": parallel,
            "note": note,
        }
        if until:
            request["until"] = until
        try:
            preview = cast(
                "types.BackfillPreview",
                console.client.jobs.start_backfill(ref, request, dry_run=True),
            )
        except ApiError as error:
            show_failure(error)
            return
        _preview(console, preview)
        is_clicked = st.button("Start backfill", type="primary", icon=":material/play_arrow:")
        typed = st.session_state["backfill_from"], st.session_state["backfill_until"]
        if not is_click_current(is_clicked, "start_backfill", preview["job_id"], which, typed):
            st.session_state[PREVIEWED_RANGE] = since, until or preview["until"]
            return
        request["from"], request["until"] = st.session_state[PREVIEWED_RANGE]
        if console.carry_out(
            f"backfill_{sorted(request.items())}_{ref}",
            lambda key: console.client.jobs.start_backfill(ref, request, idempotency_key=key),
            "Started",
        ):
            st.rerun()


def _preview(console: Console, preview: types.BackfillPreview) -> None:
    usual = f", {milliseconds(preview['usual_ms'])} each" if preview["usual_ms"] else ""
    lasts = f", about **{preview['lasts']}** in total" if preview["lasts"] else ""
    st.markdown(f"**{counted(preview['total'], 'run')}**{usual}{lasts}")
    first = [clock(fire, console.zone) for fire in preview["first"][:5]]
    more = " ..." if preview["total"] > len(first) else ""
    st.caption(f"{', '.join(first)}{more}")
