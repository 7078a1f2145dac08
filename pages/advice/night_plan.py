"""The view that plans the start times of a night, and applies the plan."""

from __future__ import annotations

from functools import partial
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final
from zoneinfo import ZoneInfo

import streamlit as st

from analytics.charts.night_figure import night_figure
from app.console.session import Console
from app.console.table import Column, Link, table, text
from app.console.widgets.button_keys import subject_key
from app.console.widgets.explore import explore
from app.console.widgets.format import plain
from app.console.widgets.layout import confirm_button, section
from app.features.advice.plan_calls import (
    DEPENDENCY_EFFECT,
    MEASURES,
    add_dependencies,
    comparison,
    git_patch,
    midnight_notice,
    request_plan,
    reversal_warning,
    start_change,
)
from engine.core.english import counted
from pages.advice.balancing import flash_result, undoable_batches

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

_PLANNED: Final = "night_plan"
"""Session key of the latest request with its plan, which takes seconds to make."""


def night_plan(console: Console) -> None:
    """Show the form, the plan, and the plans that were applied."""
    fields, is_submitted = _form(console)
    if is_submitted:
        with st.spinner("Planning, which takes up to half a minute"):
            st.session_state[_PLANNED] = (
                fields,
                console.attempt(partial(request_plan, console.client, **fields)),
            )
    planned_for, plan = st.session_state.get(_PLANNED, (None, None))
    if plan and planned_for == fields:
        _picture(console, plan, MEASURES[fields["measure"]])
        _reversed_pairs(console, plan)
        _moves(console, plan)
        _offered_dependencies(console, plan)
    undoable_batches(console, console.client.balance.read(namespace=console.namespace or None))


def _form(console: Console) -> tuple[dict[str, Any], bool]:
    listed = console.client.jobs.list(namespace=console.namespace or None, limit=1_000).first()
    names = sorted(f"{job['namespace']}/{job['name']}" for job in listed["jobs"])
    tags = [tag["name"] for tag in console.client.list_groups()["tags"]]
    with st.form("night", border=False):
        first, second = (
            st.container(horizontal=True, vertical_alignment="bottom") for _ in range(2)
        )
        fields = {
            "namespace": console.namespace,
            "jobs": first.multiselect(
                "Jobs", names, placeholder="All jobs", accept_new_options=True
            ),
            "tag": first.selectbox("Tag", tags, None, placeholder="any", width=170) or "",
            "pinned": first.multiselect(
                "Pinned jobs", names, placeholder="None", accept_new_options=True
            ),
            "hours": second.text_input(
                "Start between",
                placeholder="Each job's window",
                help="Such as 01:00-05:00, in each job's time zone",
                width=170,
            ).strip(),
            "finish_by": second.text_input(
                "Finish by", placeholder="Any time", help="Such as 06:00", width=110
            ).strip(),
            "measure": second.selectbox(
                "Load", MEASURES, format_func=MEASURES.__getitem__, width=170
            ),
            "peak": second.number_input(
                "Peak",
                0.1,
                value=None,
                placeholder="The lowest",
                help="With a peak, the plan finishes as early as that allows.",
                width=170,
            ),
            "include_disabled": second.checkbox(
                "Include disabled jobs", "schedules_off" in st.query_params
            ),
            "reorder": second.checkbox(
                "Allow another order",
                help="Otherwise, a job that now ends before another one starts still does.",
            ),
        }
        if not fields["finish_by"]:  # an older node refuses the field
            del fields["finish_by"]
        return fields, second.form_submit_button("Plan", type="primary")


def _picture(console: Console, plan: types.PlannedNight, unit: str) -> None:
    if plan["why"]:
        (st.info if plan["is_feasible"] else st.error)(plain(plan["why"]))
    with st.container(horizontal=True):
        for title, before, after in comparison(plan, ZoneInfo(console.zone)):
            st.metric(plain(title), f"{before} → {after}", border=True, width="content")
    peaks, runs = plan["before"]["peaks"], plan["before"]["runs"]
    if machines := sorted(
        peaks.keys() & {run["machine"] for run in runs}, key=lambda name: -peaks[name]
    ):
        with section(
            "The busiest night", f"with recent durations · times in {console.zone}", key="night"
        ):
            machine = st.selectbox("Machine or target", machines) if machines[1:] else machines[0]
            old, new = (
                [run for run in side if run["machine"] == machine]
                for side in (runs, plan["after"]["runs"])
            )
            alt = f"The runs on {machine} before and after the moves. The table lists the moves."
            explore(night_figure(old, new, unit, console.zone), key="night_chart", alt=alt)
    for reason, names in plan["notes"].items():
        with st.expander(f"{reason}: {counted(len(names), 'job')}"):
            st.markdown(plain(", ".join(names)))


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
    if plan["git_moves"]:
        st.caption("The plan needs these fields in Git. Do not merge between old and new times.")
        st.code(git_patch(plan), language="yaml")
    if not (moves := plan["moves"]):
        return
    if all(console.may("job:update", move["job"].partition("/")[0]) for move in moves):
        effect = "No run is repeated or skipped. You can undo all of these changes together."
        confirm_button(
            f"Move {counted(len(moves), 'job')}",
            subject_key("night", moves),
            " ".join(filter(None, (reversal_warning(plan), midnight_notice(plan), effect))),
            partial(_apply, console, moves),
        )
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
        moves,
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
        del st.session_state[_PLANNED]
        console.flash(f"Added a dependency to {counted(count, 'job')}. Plan again to use them.")
        st.rerun()


def _apply(console: Console, moves: list[types.NightMove]) -> None:
    done = console.carry_out(
        subject_key("apply_night", moves),
        lambda key: console.client.night.apply({"moves": moves}, idempotency_key=key),
    )
    if done is not None:
        del st.session_state[_PLANNED]
        flash_result(console, done, "moved")
