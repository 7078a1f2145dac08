"""The view that spreads out jobs that start in the same minute."""

from __future__ import annotations

from functools import partial
from operator import itemgetter
from typing import TYPE_CHECKING, Any

import streamlit as st

from analytics.charts import figures
from app.console.session import Console
from app.console.table import (
    Action,
    Column,
    Item,
    Link,
    Result,
    lines,
    name_items,
    table,
    text,
)
from app.console.widgets import descriptions
from app.console.widgets.button_keys import subject_key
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
    columns: list[Column[types.BalanceMove]] = [
        Column(
            "Job",
            lambda row: lines(
                text(row["job_name"], Link("job", {"id": row["job_id"]})), row["namespace"]
            ),
            order=itemgetter("job_name"),
        ),
        Column(
            "Later by",
            lambda row: f"{row['minutes']} min",
            order=itemgetter("minutes"),
            style="number",
        ),
        Column("Current schedule", itemgetter("schedule"), is_minor=True),
        Column("Suggested", itemgetter("new_schedule")),
        Column("Window", itemgetter("window"), is_minor=True),
        Column("Window left", itemgetter("new_window"), is_minor=True),
    ]
    move: Action[types.BalanceMove] = Action(
        "Move",
        partial(_move_selected, console, switched_off),
        applies=lambda row: console.may("job:update", row["namespace"]),
    )
    with card(
        "Suggested moves",
        f"{len(moves)} · each job stays within the window that its owner set",
        key="moves",
    ):
        table(
            console,
            moves,
            columns,
            key="moves",
            noun="job",
            identify=lambda row: Item(row["job_id"], row["job_name"], row["version"]),
            actions=[move],
            filters=switched_off,
            page_size=20,
        )
        move_button(console, moves, switched_off)


def _move_selected(console: Console, switched_off: bool, items: list[Item]) -> Result | None:
    name_items(items, "job")
    if not st.button(f"Move {counted(len(items), 'job')}", type="primary", key="move_selected"):
        return None
    done = _apply(
        console, [{"id": item.id, "version": item.version} for item in items], switched_off
    )
    return (
        None
        if done is None
        else Result(
            f"{counted(len(done['changed']), 'job')} moved",
            [(job["job"], job["reason"]) for job in done["skipped"]],
        )
    )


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
        _flash_result(console, done, "moved")


def _apply(
    console: Console, chosen: list[dict[str, Any]], switched_off: bool
) -> types.BalanceDone | None:
    return console.carry_out(
        f"balance_{hash(str(chosen))}",
        lambda key: console.client.balance.apply(
            {"jobs": chosen, "switched_off": switched_off}, idempotency_key=key
        ),
    )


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
    message = f"{len(done['changed'])} jobs {verb}"
    if done["skipped"]:
        first = done["skipped"][0]
        message += f"; {len(done['skipped'])} skipped: {first['job']}: {first['reason']}"
    console.flash(message)
    st.rerun()
