"""Shows the plan of the night's start times, and applies it."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime
from functools import partial
from typing import TYPE_CHECKING, Any, Final
from zoneinfo import ZoneInfo

import streamlit as st

from app.client.errors import ApiError
from app.console.panel import Content, Element, element, panel
from app.console.panel.parts import answer, columns, link, row, section, toned
from app.console.session import Console, show_error
from app.console.table import Link
from app.console.widgets.button_keys import subject_key
from app.console.widgets.layout import confirm_button
from app.features.advice.plan_calls import midnight_notice, request_plan, reversal_warning
from engine.core.english import counted
from pages.advice.balancing import applied_plans, flash_result
from pages.advice.night_picture import night_picture
from pages.advice.plan_details import plan_details, plan_warnings
from pages.advice.plan_options import plan_fields, toggle_kept

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

MACHINE, DETAILS = "plan_machine", "plan_details"
MACHINES_MAX: Final = 8
APPLY: Final = "Apply the plan"
_LOCAL_ADDRESSES: Final = ("127.0.0.1:", "localhost:", "[::1]:")
"""These do not tell the user which machine is meant."""
_UNITS: Final = {"jobs": "", "cpu": " cores", "memory": " GiB"}


def night_plan(console: Console, button_place: Any) -> None:
    """Show the plan for the URL's options, and put the button that applies it into a container."""
    fields = plan_fields()
    try:
        with st.spinner("Planning the night"):
            plan, counts_disabled = _plan(console, fields)
    except ApiError as error:
        if _is_about_selection(error) and not fields:
            advice = "A plan covers 1 to 5,000 jobs. Choose a namespace, or a tag in the options."
            panel(answer("There is no plan for all of these jobs.", advice), key="night")
        else:
            show_error(error)
        applied_plans(console)
        return
    with button_place:
        _apply_button(console, plan)
    machines = _machines(plan)
    machine = st.query_params.get(MACHINE, "")
    machine = machine if machine in machines else next(iter(machines), "")
    notes = [plan["why"] if _move_count(plan) else "", midnight_notice(plan)]
    notes += ["All jobs are disabled, so the plan treats them as enabled."] * counts_disabled
    panel(
        answer(*_sentences(plan, machine, console.zone)),
        element("p.muted", " ".join(filter(None, notes))) if any(notes) else None,
        _picture(console, plan, machine, fields.get("pinned", [])) if machine else None,
        row(toned("Also on"), *_machine_links(machines, machine)) if machines[1:] else None,
        key="night",
    )
    plan_warnings(console, plan)
    applied_plans(console)
    if st.query_params.get(DETAILS):
        plan_details(console, plan)


def _plan(console: Console, fields: dict[str, Any]) -> tuple[types.PlannedNight, bool]:
    """Return the plan, and whether it includes the disabled jobs because there are no others."""
    request = partial(request_plan, console.client, namespace=console.namespace, allow_cached=True)
    try:
        return request(**fields), False
    except ApiError as error:
        if not _is_about_selection(error):
            raise
    return request(**fields | {"include_disabled": True}), True


def _is_about_selection(error: ApiError) -> bool:
    return any(detail.get("field") == "jobs" for detail in error.details)


def _move_count(plan: types.PlannedNight) -> int:
    return len(plan["moves"]) + len(plan["git_moves"])


def _machines(plan: types.PlannedNight) -> list[str]:
    """Return the machines whose runs move, the largest gain first, or else the busiest one."""
    before, after = plan["before"], plan["after"]
    machines = sorted(
        before["peaks"].keys() & {run["machine"] for run in before["runs"]},
        key=lambda name: (
            after["peaks"][name] - before["peaks"][name],
            -before["peaks"][name],
            name,
        ),
    )
    present = {(run["job"], run["start"]) for run in before["runs"]}
    changed = {run["machine"] for run in after["runs"] if (run["job"], run["start"]) not in present}
    return [name for name in machines if name in changed][:MACHINES_MAX] or machines[:1]


def _machine_links(machines: list[str], shown: str) -> Iterator[Element]:
    return (link(Link("", {MACHINE: name}), name) for name in machines if name != shown)


def _sentences(plan: types.PlannedNight, machine: str, zone: str) -> tuple[str, str]:
    """Return what the plan gains, and what that costs."""
    old, new = (side["peaks"].get(machine, 0) for side in (plan["before"], plan["after"]))
    unit = _UNITS[plan["measure"]]
    if not plan["is_feasible"]:
        return "No plan meets these limits.", "" if _move_count(plan) else plan["why"]
    # The night is best as it is. A peak is stated only if a machine is selected.
    if not _move_count(plan):
        peak = f"{old:.3g}{unit}" if unit else counted(round(old), "job")
        return f"The peak is {peak} at once." if machine else "Nothing needs to move.", plan["why"]
    change = f"{'lowers' if new < old else 'raises'} the peak from {old:.3g} to {new:.3g}{unit}"
    effect = f"keeps the peak at {old:.3g}{unit}" if new == old else change
    costs = ["some change their order" if reversal_warning(plan) else "every job keeps its order"]
    if plan["before"]["end"]:
        was, will = (
            f"{datetime.fromisoformat(side['end']).astimezone(ZoneInfo(zone)):%H:%M}"
            for side in (plan["before"], plan["after"])
        )
        ends = f"still ends at {was}" if was == will else f"ends at {will} instead of {was}"
        costs.insert(0, f"the last one {ends}")
    cost = ", and ".join(costs)
    return f"Moving {counted(_move_count(plan), 'job')} {effect}.", f"{cost[0].upper()}{cost[1:]}."


def _picture(console: Console, plan: types.PlannedNight, machine: str, kept: list[str]) -> Content:
    picture = night_picture(plan, machine, console.zone, kept)
    is_open = bool(st.query_params.get(DETAILS))
    label = "Hide details" if is_open else "Show details"
    details = link(Link("", {DETAILS: "" if is_open else "true"}), label)
    caption = "" if machine.startswith(_LOCAL_ADDRESSES) else f"on {machine}"
    if not (_move_count(plan) or kept):
        return section("Now", caption, picture.now(), more=details)
    planned = picture.planned(kept, partial(toggle_kept, kept))
    return columns(
        "even",
        section("Now", caption, picture.now()),
        section("Planned", "click a job to keep its time", planned, more=details),
    )


def _apply_button(console: Console, plan: types.PlannedNight) -> None:
    moves = plan["moves"]
    namespaces = {move["job"].partition("/")[0] for move in moves}
    if not (moves and all(console.may("job:update", name) for name in namespaces)):
        return
    key = subject_key("night", moves)
    if warning := reversal_warning(plan):
        confirm_button(APPLY, key, warning, partial(_apply, console, moves))
    elif st.button(APPLY, type="primary", key=key):
        _apply(console, moves)


def _apply(console: Console, moves: list[types.NightMove]) -> None:
    done = console.carry_out(
        subject_key("apply_night", moves),
        lambda key: console.client.night.apply({"moves": moves}, idempotency_key=key),
    )
    if done is not None:
        flash_result(console, done, "moved")
