"""The list of pauses and the form that adds one, which Jobs shows with the paused jobs."""

from __future__ import annotations

from functools import partial
from operator import itemgetter
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.console.session import Console
from app.console.table import (
    Action,
    Cell,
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
from app.console.widgets.groups import group_choice, job_choice
from app.console.widgets.layout import section
from app.console.widgets.live import live
from app.console.widgets.moments import moment_field
from app.console.widgets.pauses import (
    OPEN_END,
    describe_pause_scope,
    length_and_note,
    pause_jobs,
    pause_label,
)

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

SCOPES: Final = {"job": "Job", "tag": "Tag", "namespace": "Namespace", "all": "All jobs"}
COLORS: Final = {"active": "orange", "planned": "blue", "over": "gray"}


def show_pauses(console: Console) -> None:
    """Show the active and planned pauses, with the controls that add and end them."""
    with section("Pauses", key="pauses"):
        with st.container(horizontal=True, vertical_alignment="center"):
            if console.may("pause:create"):
                with st.popover("Pause jobs", key="pause_form"), st.container(width=320):
                    _form(console)
            past = st.toggle("Include past pauses", key="pauses_past", bind="query-params")
        live("pauses_live", partial(_table, console, past=past), events={"kind": "paused,resumed"})


def _can_affect(pause: types.Pause, namespace: str) -> bool:
    """Return whether a pause can apply to jobs in a namespace, or in any if that is ""."""
    return not namespace or pause["namespace"] in ("", namespace)


def _table(console: Console, *, past: bool) -> None:
    pauses = console.client.pauses.list(past=past)["pauses"]
    zone = console.zone
    columns: list[Column[types.Pause]] = [
        Column("Scope", _scope, order=describe_pause_scope),
        Column("State", lambda pause: badge(pause["state"], COLORS[pause["state"]])),
        Column(
            "From", lambda pause: when(pause["from"], zone), order=itemgetter("from"), is_minor=True
        ),
        Column(
            "Until", lambda pause: when(pause["until"], zone) or OPEN_END, order=itemgetter("until")
        ),
        Column(
            "Note", lambda pause: lines(pause["note"], pause["by"]), style="prose", is_minor=True
        ),
    ]
    end: Action[types.Pause] = Action(
        "Resume", partial(_end, console), applies=lambda pause: pause["state"] != "over"
    )
    table(
        console,
        [pause for pause in pauses if _can_affect(pause, console.namespace)],
        columns,
        key="pauses",
        noun="pause",
        identify=lambda pause: (pause["id"], describe_pause_scope(pause)),
        actions=[end] if console.may("pause:delete") else [],
        filters=past,
        empty="Nothing is paused. A pause skips the scheduled runs of a job, a tag or a namespace.",
        page_size=100,
    )


def _scope(pause: types.Pause) -> Cell:
    job = Link("job", {"id": pause["scope"].removeprefix("job:")}) if pause["job_name"] else None
    return text(describe_pause_scope(pause), job)


def _end(console: Console, items: list[Item]) -> Result | None:
    name_items(items, "pause")
    st.caption("Active pauses end, and planned ones are cancelled. Skipped runs are not started.")
    end = console.client.pauses.end
    return confirm_each(console, items, end, noun="pause", verb="End", past="ended")


def _form(console: Console) -> None:
    kind = st.selectbox("Scope", list(SCOPES), format_func=SCOPES.__getitem__, key="pause_kind")
    value = _scope_input(console, kind)
    start = moment_field("From", console.zone, key="pause_from")
    document = length_and_note("pause", console.zone)
    bounds = {"from": start} if start else {}
    if kind == "tag" and console.namespace:
        bounds["namespace"] = console.namespace
        st.caption(f"Only jobs in the namespace `{console.namespace}` are paused.")
    is_clicked = st.button(
        pause_label(document, console.zone),
        type="primary",
        icon=":material/pause:",
        disabled=start is None or document is None or not value,
        key="pause_create",
    )
    if is_clicked and document is not None:
        pause_jobs(console, {"scope": value, **bounds, **document})


def _scope_input(console: Console, kind: str) -> str:
    """Ask which job, tag or namespace to pause. Return the scope, or "" until one is chosen."""
    if kind == "all":
        return kind
    if kind == "job":
        chosen = job_choice(console, key="pause_job")
    else:
        chosen = group_choice(console, SCOPES[kind], key=f"pause_{kind}") or ""
    return f"{kind}:{chosen.strip()}" if chosen.strip() else ""
