"""Reruns selected runs without repeating work that someone else has repeated meanwhile."""

from __future__ import annotations

from functools import partial
from http import HTTPStatus
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.client.errors import ApiError
from app.console.session import Console
from app.console.table import Item, Result, Skipped, name_items, send_each
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

DEAD_LETTER: Final = {"is_dead_letter": True}
"""The `seen` of a row whose run failed, and can therefore be redriven."""
ALREADY_RERUN: Final = "already rerun, being rerun, or of a job that was deleted"


def redrive_options() -> types.RedriveRequest:
    """Show the fields for the rate and the note of a redrive."""
    with st.container(horizontal=True, vertical_alignment="bottom"):
        pace = st.number_input("Rate per minute", 1, 60_000, 60, key="dead_pace", width=140)
        note = st.text_input("Note", key="dead_note", max_chars=200)
    return {"per_minute": pace, "note": note}


def rerun_dialog(console: Console, items: list[Item]) -> Result | None:
    """Redrive the failed runs, which leaves out repaired work, and replay the others."""
    name_items(items, "run")
    failed = [item.id for item in items if item.seen == DEAD_LETTER]
    others = [item for item in items if item.seen != DEAD_LETTER]
    options = redrive_options() if failed else {}
    st.caption(
        "Each job's current definition runs with the run's fire time and inputs. Failed runs are "
        "rerun oldest first, unless they have been rerun already."
    )
    if not st.button(f"Rerun {counted(len(items), 'run')}", type="primary", key="table_confirm"):
        return None

    def send(key: str) -> Result:
        queued = _redrive(console, {**options, "executions": failed}, key) if failed else 0
        reruns = {item.id: item.seen["reruns"] for item in others}
        skipped = send_each(others, partial(_replay, console, reruns), key)
        total = queued + len(others) - len(skipped)
        if queued < len(failed):
            skipped.append((counted(len(failed) - queued, "run"), ALREADY_RERUN))
        return Result(f"Rerunning {counted(total, 'run')}", skipped)

    return console.carry_out(f"rerun_{hash(tuple(item.id for item in items))}", send)


def _redrive(console: Console, request: types.RedriveRequest, key: str) -> int:
    """Start a redrive, and return the number of runs that it has."""
    try:
        return console.client.redrives.start(request, idempotency_key=key)["total"]
    except ApiError as error:
        if error.status != HTTPStatus.NOT_FOUND:
            raise
        return 0


def _replay(console: Console, reruns: dict[str, int], run: str, *, idempotency_key: str) -> None:
    executions = console.client.executions
    if len(executions.read(run)["replays"]) > reruns[run]:
        raise Skipped("was rerun meanwhile")
    started = executions.replay(run, idempotency_key=idempotency_key)["replay_execution_id"]
    if (replay := executions.read(started))["status"] == "skipped":
        raise Skipped(replay["reason"])
