"""The view that spreads out jobs that start in the same minute."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any

import pandas as pd
import streamlit as st

from analytics.charts import figures
from app.console.session import Console
from app.console.widgets import descriptions
from app.console.widgets.explore import explore
from app.console.widgets.format import clock, plain
from app.console.widgets.layout import card, confirm_button, empty_state
from engine.core.english import counted
from pages.advice.cards import sentence

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def crowded_minutes(console: Console) -> None:
    """Show the starts per minute, and the moves that would lower their peak."""
    switched_off = st.toggle("Include disabled jobs", key="schedules_off", bind="query-params")
    plan = console.client.balance.read(
        namespace=console.namespace or None, switched_off=switched_off
    )
    undoable_batches(console, plan)
    if not plan["jobs"]:
        empty_state(
            "No jobs", "No job is enabled, so there are no starts to spread out.", key="herd"
        )
        return
    before, after = plan["before"], plan["after"]
    numbers = st.columns(4)
    numbers[0].metric("Busiest minute", counted(before["starts"], "start"), border=True)
    numbers[1].metric("After the moves", counted(after["starts"], "start"), border=True)
    numbers[2].metric("Peak concurrency", f"{before['load']} → {after['load']}", border=True)
    numbers[3].metric("Jobs with a window", f"{plan['windows']} of {plan['jobs']}", border=True)
    steady = plan["steady_per_minute"]
    caption = f"{clock(plan['day'], 'UTC')} UTC, the day of the busiest minute"
    with card("Starts per minute", caption, key="herd_chart"):
        explore(figures.herd(plan), key="herd_minutes", alt=descriptions.herd(plan))
        if steady:
            st.caption(
                f"This excludes {steady:.3g} starts per minute from jobs that run at "
                "least every minute."
            )
    if plan["moves"]:
        _moves(console, plan, switched_off)
    else:
        empty_state("Nothing to move", plain(sentence(plan["why"])), key="no_moves")


def _moves(console: Console, plan: types.BalancePlan, switched_off: bool) -> None:
    moves = plan["moves"]
    table = pd.DataFrame(
        {
            "job": [move["job_name"] for move in moves],
            "namespace": [move["namespace"] for move in moves],
            "later by": [f"{move['minutes']} min" for move in moves],
            "current schedule": [move["schedule"] for move in moves],
            "suggested": [move["new_schedule"] for move in moves],
            "window": [move["window"] for move in moves],
            "window left": [move["new_window"] for move in moves],
        }
    )
    with card(
        "Suggested moves",
        f"{len(moves)} · each job stays within the window that its owner set",
        key="moves",
    ):
        event = st.dataframe(
            table,
            key=f"moves_{hash(str(moves))}",
            hide_index=True,
            on_select="rerun",
            selection_mode="multi-row",
            row_height=32,
            alt=f"{counted(len(moves), 'job')} and by how much each would start later",
        )
        picked = [moves[row] for row in event["selection"]["rows"] if row < len(moves)]
        move_button(console, picked or moves, switched_off)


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
            f"Move {jobs}", "herd", effect, partial(_move, console, chosen, switched_off)
        )


def _move(console: Console, chosen: list[dict[str, Any]], switched_off: bool) -> None:
    done = console.carry_out(
        f"balance_{hash(str(chosen))}",
        lambda key: console.client.balance.apply(
            {"jobs": chosen, "switched_off": switched_off}, idempotency_key=key
        ),
    )
    if done is not None:
        _flash_result(console, done, "moved")


def undoable_batches(console: Console, plan: types.BalancePlan) -> None:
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


def _undo_batch(console: Console, batch: str) -> None:
    done = console.carry_out(
        f"balance_undo_{batch}",
        lambda key: console.client.balance.undo({"batch": batch}, idempotency_key=key),
    )
    if done is not None:
        _flash_result(console, done, "undone")


def _flash_result(console: Console, done: types.BalanceDone, verb: str) -> None:
    text = f"{len(done['changed'])} jobs {verb}"
    if done["skipped"]:
        first = done["skipped"][0]
        text += f"; {len(done['skipped'])} skipped: {first['job']}: {first['reason']}"
    console.flash(text)
    st.rerun()
