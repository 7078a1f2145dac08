"""Console page for viewing, creating and ending pauses of jobs."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import pandas as pd
import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.widgets.format import clock, plain
from app.console.widgets.groups import group_choice, job_choice
from app.console.widgets.layout import card, confirm_button, empty_state, header
from app.console.widgets.moments import moment_field
from app.console.widgets.pauses import (
    OPEN_END,
    describe_pause_scope,
    end_pause,
    length_and_note,
    pause_jobs,
)
from app.console.widgets.rows import link_column
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Pauses", ":material/pause_circle:", 2, "Jobs", keywords="freeze blackout maintenance hold"
)
SCOPES: Final = {"job": "Job", "tag": "Tag", "namespace": "Namespace", "all": "All jobs"}
COLORS: Final = {"active": "orange", "planned": "blue", "over": "gray"}


def render(console: Console) -> None:
    with header("Pauses", console.times):
        past = st.toggle("Include past pauses", key="pauses_past", bind="query-params")
    pauses = [
        pause
        for pause in console.client.pauses.list(past=past)["pauses"]
        if _can_affect(pause, console.namespace)
    ]
    left, right = st.columns([2, 1])
    with left:
        if not pauses:
            empty_state(
                "Nothing is paused",
                "A pause skips the scheduled runs of a job, a tag or a namespace, and records "
                "your note as the reason.",
                key="pauses",
            )
        else:
            _table(console, pauses)
            for pause in pauses:
                if pause["state"] != "over":
                    _end_button(console, pause)
    if console.may("pause:create"):
        with right:
            _form(console)


def _can_affect(pause: types.Pause, namespace: str) -> bool:
    """Return whether a pause can apply to jobs in a namespace, or in any if that is ""."""
    kind, _, value = pause["scope"].partition(":")
    paused = {"namespace": value, "job": pause["job_name"].partition("/")[0]}.get(kind)
    return not namespace or paused in (None, namespace)


def _table(console: Console, pauses: list[types.Pause]) -> None:
    states = list(COLORS)
    table = pd.DataFrame(
        {
            "state": [[pause["state"]] for pause in pauses],
            "scope": [
                "job" if pause["job_name"] else describe_pause_scope(pause) for pause in pauses
            ],
            "job": [pause["job_name"] or None for pause in pauses],
            "until": [
                clock(pause["until"], console.zone) if pause["until"] else OPEN_END
                for pause in pauses
            ],
            "note": [pause["note"] for pause in pauses],
            "from": [clock(pause["from"], console.zone) for pause in pauses],
            "by": [pause["by"] for pause in pauses],
        }
    )
    st.dataframe(
        table,
        hide_index=True,
        key="pauses_table",
        row_height=36,
        alt=f"{counted(len(pauses), 'pause')}, the latest first",
        column_config={
            "state": st.column_config.MultiselectColumn(
                options=states, color=[COLORS[state] for state in states]
            ),
            "job": link_column(
                console, "job", [pause["job_name"] for pause in pauses], key="pauses"
            ),
        },
    )


def _end_button(console: Console, pause: types.Pause) -> None:
    scope = plain(describe_pause_scope(pause))
    verb = "Resume" if pause["state"] == "active" else "Cancel"

    effect = f"This ends the pause of **{scope}**. Runs that were already skipped are not started."
    confirm_button(
        f"{verb} {scope}",
        f"resume_{pause['id']}",
        effect,
        lambda: end_pause(console, pause),
        ":material/play_arrow:",
    )


def _form(console: Console) -> None:
    with card("Pause jobs", key="pause_form"):
        kind = st.selectbox("Scope", list(SCOPES), format_func=SCOPES.__getitem__, key="pause_kind")
        value = _scope_input(console, kind)
        start = moment_field("From", console.zone, key="pause_from")
        document = length_and_note("pause")
        document |= {"from": start} if start else {}
        if st.button(
            "Pause", type="primary", icon=":material/pause:", disabled=start is None or not value
        ):
            pause_jobs(console, {"scope": value, **document})


def _scope_input(console: Console, kind: str) -> str:
    """Ask which job, tag or namespace to pause. Return the scope, or "" until one is chosen."""
    if kind == "all":
        return kind
    if kind == "job":
        chosen = job_choice(console, key="pause_job")
    else:
        chosen = group_choice(console, SCOPES[kind], key=f"pause_{kind}") or ""
    return f"{kind}:{chosen.strip()}" if chosen.strip() else ""
