"""Shows applied plans with their real peaks, and undoes them."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import clock, plain
from app.console.widgets.layout import confirm_button
from app.features.advice.plan_calls import outcome_lines, undo_plan

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def undoable_batches(console: Console, plan: types.BalancePlan) -> None:
    """Show the batches of moves that can still be undone."""
    for batch in plan["batches"]:
        with st.container(horizontal=True, vertical_alignment="center"):
            st.markdown(
                f":material/check: {batch['undoable']} jobs moved by {plain(batch['by'])} "
                f":gray[{clock(batch['at'], console.zone)}]"
            )
            name = batch["batch"]
            if console.may("job:update"):
                effect = "These jobs return to their former start times, and keep any other edits."
                confirm_button(
                    "Undo", name, effect, partial(_undo_batch, console, name), ":material/undo:"
                )
        if outcome := console.attempt(partial(console.client.night.read, name)):
            st.caption("  \n".join(map(plain, outcome_lines(outcome))))


def _undo_batch(console: Console, batch: str) -> None:
    done = console.carry_out(
        f"balance_undo_{batch}",
        lambda key: undo_plan(console.client, batch, key),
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
