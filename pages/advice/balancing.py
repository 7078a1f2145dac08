"""Applies moves that spread out start times, and shows or undoes applied ones."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any

import streamlit as st

from app.console.session import Console
from app.console.widgets.button_keys import subject_key
from app.console.widgets.format import clock, plain
from app.console.widgets.layout import confirm_button
from app.features.advice.plan_calls import outcome_lines
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def move_button(console: Console, moves: list[types.BalanceMove], switched_off: bool) -> None:
    """Show the button that applies the moves of the jobs that the user may change."""
    chosen = [
        {"id": move["job_id"], "version": move["version"]}
        for move in moves
        if console.may("job:update", move["namespace"])
    ]
    if chosen:
        jobs = counted(len(chosen), "job")
        effect = f"{jobs} will get a new version. You can undo all of these changes together."
        confirm_button(
            f"Move {jobs}",
            subject_key("herd", moves),
            effect,
            partial(_move, console, chosen, switched_off),
        )


def _move(console: Console, chosen: list[dict[str, Any]], switched_off: bool) -> None:
    if (done := _apply(console, chosen, switched_off)) is not None:
        flash_result(console, done, "moved")


def _apply(
    console: Console, chosen: list[dict[str, Any]], switched_off: bool
) -> types.BalanceDone | None:
    return console.carry_out(
        f"balance_{hash(str(chosen))}",
        lambda key: console.client.balance.apply(
            {"jobs": chosen, "switched_off": switched_off}, idempotency_key=key
        ),
    )


def undoable_batches(console: Console, plan: types.BalancePlan, measure: Any = "jobs") -> None:
    """Show the batches of moves that can still be undone."""
    for batch in plan["batches"]:
        with st.container(horizontal=True, vertical_alignment="center"):
            st.markdown(
                f":material/check: {batch['undoable']} jobs moved by {plain(batch['by'])} "
                f":gray[{clock(batch['at'], console.zone)}]"
            )
            name = batch["batch"]
            if console.may("job:update") and st.button(
                "Undo", icon=":material/undo:", key=f"undo_{name}"
            ):
                _undo_batch(console, name)
        if outcome := console.attempt(partial(console.client.night.read, name, measure=measure)):
            st.caption("  \n".join(map(plain, outcome_lines(outcome))))


def _undo_batch(console: Console, batch: str) -> None:
    done = console.carry_out(
        f"balance_undo_{batch}",
        lambda key: console.client.balance.undo({"batch": batch}, idempotency_key=key),
    )
    if done is not None:
        flash_result(console, done, "undone")


def flash_result(console: Console, done: types.BalanceDone, verb: str) -> None:
    message = f"{len(done['changed'])} jobs {verb}"
    if done["skipped"]:
        first = done["skipped"][0]
        message += f"; {len(done['skipped'])} skipped: {first['job']}: {first['reason']}"
    console.flash(message)
    st.rerun()
