"""Shows applied plans with their real peaks, and undoes them."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

import streamlit as st

from app.console.panel import Element, panel
from app.console.panel.parts import button, item, items
from app.console.session import Console
from app.console.widgets.format import ago, display_now
from app.features.advice.plan_calls import outcome_lines, undo_plan
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def applied_plans(console: Console) -> None:
    """Show the plans that can still be undone."""
    batches = [batch for batch in console.client.night.list_plans()["batches"] if batch["undoable"]]
    if batches:
        rows = items(*(_row(console, batch) for batch in batches))
        panel(rows, key="applied_plans", actions={"undo": partial(_undo_batch, console)})


def _row(console: Console, batch: types.BalanceBatch) -> Element:
    outcome = console.client.night.read(batch["batch"])
    moved = counted(batch["undoable"], "job")
    undo = button("Undo the plan", "undo", batch["batch"]) if console.may("job:update") else None
    title = f"{batch['by']} moved {moved} {ago(batch['at'], display_now())}"
    return item(title, "; ".join(outcome_lines(outcome)), undo, tone="good")


def _undo_batch(console: Console, batch: str) -> None:
    done = console.carry_out(
        f"balance_undo_{batch}",
        lambda key: undo_plan(console.client, batch, key),
    )
    if done is not None:
        flash_result(console, done, "moved back")


def flash_result(console: Console, done: types.BalanceDone, verb: str) -> None:
    message = f"{counted(len(done['changed']), 'job')} {verb}"
    if done["skipped"]:
        first = done["skipped"][0]
        message += f"; {len(done['skipped'])} skipped: {first['job']}: {first['reason']}"
    console.flash(message)
    st.rerun()
