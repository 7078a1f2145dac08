"""The details of a plan: its figures, its moves, and the jobs that it leaves in place."""

from __future__ import annotations

from functools import partial
from operator import itemgetter
from typing import TYPE_CHECKING
from zoneinfo import ZoneInfo

import streamlit as st

from app.console.session import Console
from app.console.table import Column, Link, table, text
from app.console.widgets.button_keys import subject_key
from app.console.widgets.format import plain
from app.console.widgets.layout import confirm_button, section
from app.features.advice.plan_calls import (
    DEPENDENCY_EFFECT,
    add_dependencies,
    comparison,
    git_patch,
    midnight_notice,
    reversal_warning,
    start_change,
)
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def plan_warnings(console: Console, plan: types.PlannedNight) -> None:
    """Show what the user must know before applying a plan."""
    _reversed_pairs(console, plan)
    if plan["git_moves"]:
        st.caption("The plan needs these fields in Git. Do not merge between old and new times.")
        st.code(git_patch(plan), language="yaml")


def plan_details(console: Console, plan: types.PlannedNight) -> None:
    """Show a plan's figures, moves and notes, and the dependencies that it offers."""
    figures = comparison(plan, ZoneInfo(console.zone))
    with section("Details of the plan", key="plan_details"):
        st.markdown(
            "  \n".join(f"{plain(title)}: {old} → **{new}**" for title, old, new in figures)
        )
        if plan["moves"]:
            _moves(console, plan)
        for reason, names in plan["notes"].items():
            with st.expander(f"{reason}: {counted(len(names), 'job')}"):
                st.markdown(plain(", ".join(names)))
    _offered_dependencies(console, plan)


def _reversed_pairs(console: Console, plan: types.PlannedNight) -> None:
    if not (warning := reversal_warning(plan)):
        return
    st.warning(warning, icon=":material/swap_vert:")
    columns: list[Column[types.ReversedPair]] = [
        Column("Job", itemgetter("job")),
        Column("No longer starts after", itemgetter("after")),
    ]
    table(
        console,
        plan["reversed"],
        columns,
        key="reversed",
        noun="pair",
        identify=lambda pair: (f"{pair['job']} {pair['after']}", pair["job"]),
        page_size=10,
    )


def _moves(console: Console, plan: types.PlannedNight) -> None:
    columns: list[Column[types.NightMove]] = [
        Column("Job", lambda move: text(move["job"], Link("job", {"id": move["job"]}))),
        Column("Start", start_change),
        Column("Schedule", itemgetter("current"), is_minor=True),
        Column("New schedule", itemgetter("schedule")),
        *([Column("Covers", _new_covers)] if midnight_notice(plan) else []),
        Column("Time zone", itemgetter("timezone"), is_minor=True),
        Column("Window left", itemgetter("window"), is_minor=True),
    ]
    table(
        console,
        plan["moves"],
        columns,
        key="moves",
        noun="job",
        identify=itemgetter("job", "job"),
        page_size=20,
    )


def _new_covers(move: types.NightMove) -> str:
    return move.get("covers", "")


def _offered_dependencies(console: Console, plan: types.PlannedNight) -> None:
    offers = {
        f"{offer['job']} after {offer['after']}": offer
        for offer in plan.get("dependencies", ())
        if console.may("job:update", offer["job"].partition("/")[0])
    }
    if not offers:
        return
    with section("Observed order", "Only their start times keep these jobs in order.", key="order"):
        labels = st.multiselect("Dependencies to add", offers, default=[*offers])
        if chosen := [offers[label] for label in labels]:
            confirm_button(
                f"Add dependencies to {counted(len(chosen), 'job')}",
                subject_key("dependencies", chosen),
                DEPENDENCY_EFFECT,
                partial(_add_dependencies, console, chosen),
            )


def _add_dependencies(console: Console, offers: list[types.OfferedDependency]) -> None:
    if count := console.attempt(partial(add_dependencies, console.client, offers)):
        console.flash(f"Added a dependency to {counted(count, 'job')}")
        st.rerun()
