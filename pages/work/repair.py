"""The form that previews a repair, and starts exactly what it has shown."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final, Literal, get_args

import streamlit as st

from app.client.errors import ApiError
from app.client.policy_warnings import collect_warnings, format_warning
from app.console.session import Console
from app.console.table import Cell, Column, Item, Result, badge
from app.console.widgets.button_keys import is_click_current
from app.console.widgets.format import plain
from app.console.widgets.live import showing_errors
from engine.core import limits
from engine.core.english import abridged_list, counted
from engine.core.ids import new_request_id
from pages.work.columns import Row, work_table

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

Which = Literal["outstanding", "incomplete", "all"]
Mark = Literal["done", "wrong"]
MARKS: Final = get_args(Mark)
WHICH: Final[dict[Which, str]] = {
    "outstanding": "Failed, missed and out of date",
    "incomplete": "Also skipped or never run",
    "all": "Also succeeded (run anyway)",
}
ACTIONS: Final = {
    "rerun": ("run", "blue"),
    "run_again": ("run again", "orange"),
    "mark_done": ("mark as done", "gray"),
    "mark_wrong": ("mark as wrong", "orange"),
}
NOTE_LABELS: Final = {None: "Note", "done": "Why does it count as done?", "wrong": "What is wrong?"}
ROWS_SHOWN: Final = 6


@dataclass
class RepairDraft:
    """The work that one opening of the form is about, and its latest preview.

    Attributes:
        mark: what to record about the work, instead of running it.
        which: the initial choice of work to include. Without it, the form offers no choice.
        is_run: whether the user asked to run this work, whatever its outcome, not to repair it.
        previewed: the request that `plan` and `warnings` belong to.
        jobs: the jobs that the previews have had, with and without downstream jobs.
    """

    work: types.RepairRequest
    mark: Mark | None = None
    which: Which | None = None
    is_run: bool = False
    key: str = field(default_factory=new_request_id)
    previewed: types.RepairRequest | None = None
    plan: types.RepairDetail | None = None
    warnings: Sequence[Mapping[str, Any]] = ()
    jobs: dict[bool, set[str]] = field(default_factory=dict)


@st.dialog("Repair", width="medium")
def repair_dialog(console: Console, draft: RepairDraft) -> None:
    """Show the form in a dialog, which closes once the repair has started."""
    with showing_errors():
        if result := repair_form(console, draft):
            console.flash(result.summary)
            st.rerun()


def repair_rows(console: Console, items: list[Item], draft: RepairDraft) -> Result | None:
    """Show the form as a table's action. The first `draft` stays while its dialog is open."""
    opened_for, first = st.session_state.get("_repair_rows", (None, None))
    if opened_for is not items:
        st.session_state["_repair_rows"] = items, (first := draft)
    return repair_form(console, first)


def repair_form(console: Console, draft: RepairDraft) -> Result | None:
    """Show the options and the preview, and return a result once the repair has started."""
    request = draft.work | _options(draft)
    preview = st.container()
    if draft.mark or draft.is_run:
        plan = _plan(console, draft, request)
    else:
        more = st.expander("More options")
        with more:  # before the plan, so that an option that is refused can be turned off
            request |= _order_options(draft) | {"exclude": _excluded(draft, request)}
        plan = _plan(console, draft, request)
        with more:
            _exclusion_field(draft, request, plan)
    if request["force"] or any(work["code"] == "needs_force" for work in plan["left_out"]):
        st.checkbox("Include work that may already have had its effect", key=f"force_{draft.key}")
    label = NOTE_LABELS[draft.mark]
    note = st.text_input(label, max_chars=limits.NOTE.maximum, key=f"note_{draft.key}").strip()
    verb = _verb(draft, request, plan)
    is_clicked = st.button(verb, type="primary", key="repair_confirm", disabled=not plan["items"])
    if is_click_current(is_clicked, "repair", draft.key, plan["plan"]):
        if result := _start(console, draft, request | {"note": note, "plan": plan["plan"]}):
            return result
        plan = _plan(console, draft, request)
        is_click_current(False, "repair", draft.key, plan["plan"])
    with preview:
        _preview(console, draft, request, plan)
    return None


def _verb(draft: RepairDraft, request: types.RepairRequest, plan: types.RepairDetail) -> str:
    if draft.mark:
        return f"Mark as {draft.mark}"
    if _needless_repeats(request, plan):
        return "Run anyway"
    return "Run" if draft.is_run else "Start repair"


def _options(draft: RepairDraft) -> types.RepairRequest:
    which: Which = "all" if draft.is_run else "outstanding"
    if draft.which:
        choices = [choice for choice in WHICH if choice != "all" or not draft.mark]
        which = st.radio(
            "Work to include",
            choices,
            choices.index(draft.which),
            format_func=WHICH.__getitem__,
            horizontal=True,
            key=f"which_{draft.key}",
        )
    downstream = draft.mark != "wrong" and st.checkbox(
        "Include downstream jobs", not (draft.mark or draft.is_run), key=f"downstream_{draft.key}"
    )
    force = bool(st.session_state.get(f"force_{draft.key}"))
    return {
        "which": which,
        "downstream": downstream,
        "mark_done": draft.mark == "done",
        "mark_wrong": draft.mark == "wrong",
        "force": force,
    }


def _order_options(draft: RepairDraft) -> types.RepairRequest:
    with st.container(horizontal=True, gap="medium"):
        return {
            "newest_first": st.checkbox("Newest first", key=f"newest_{draft.key}"),
            "overlap": st.checkbox(
                "Let days overlap",
                key=f"overlap_{draft.key}",
                help="A job starts its next day while its dependents still work on the previous "
                "one. This is only safe if each day has its own files or rows.",
            ),
        }


def _exclusion_key(draft: RepairDraft, request: types.RepairRequest) -> str:
    """Return the field's key. A downstream job can only be left out while those are included."""
    return f"exclude_{draft.key}_{request['downstream']}"


def _excluded(draft: RepairDraft, request: types.RepairRequest) -> list[str]:
    return list(st.session_state.get(_exclusion_key(draft, request), ()))


def _exclusion_field(
    draft: RepairDraft, request: types.RepairRequest, plan: types.RepairDetail
) -> None:
    jobs = draft.jobs.setdefault(request["downstream"], set())
    jobs.update(plan["jobs"])
    if len(jobs) > 1:
        key = _exclusion_key(draft, request)
        st.multiselect("Leave out jobs", sorted(jobs), key=key, placeholder="None")


def _needless_repeats(request: types.RepairRequest, plan: types.RepairDetail) -> int:
    """Count the successful work that runs again on request, and not because it is out of date."""
    repeats = [item for item in plan["items"] if item["action"] == "run_again"]
    current = [item for item in repeats if not item["is_out_of_date"]]
    return len(current) if request["which"] == "all" else 0


def _plan(console: Console, draft: RepairDraft, request: types.RepairRequest) -> types.RepairDetail:
    """Return the preview. It is kept, so that it does not change while the user reads it."""
    if draft.plan is None or draft.previewed != request:
        try:
            with collect_warnings() as draft.warnings:
                draft.plan = console.client.repairs.start(request | {"note": "-"}, dry_run=True)
        except ApiError as error:
            for detail in error.details:
                if detail.get("field") == "since":
                    message = f"Select fewer days or jobs: {detail['reason']}."
                    raise ApiError(error.code, message, [], error.status) from error
            raise
        draft.previewed = request
    return draft.plan


def _start(console: Console, draft: RepairDraft, request: types.RepairRequest) -> Result | None:
    if draft.mark and not request["note"]:
        st.error(f"Say why this work counts as {draft.mark}.", icon=":material/error:")
        return None

    def start(key: str) -> types.RepairDetail:
        try:
            return console.client.repairs.start(request, idempotency_key=key)
        except ApiError as error:
            if all(detail.get("field") != "plan" for detail in error.details):
                raise
            draft.plan = None
            message = "Nothing was started, because the work has changed. Check the new preview."
            raise ApiError(error.code, message, [], error.status) from error

    if (started := console.carry_out(f"repair_{request['plan']}", start)) is None:
        return None
    items = counted(started["total"], "item")
    return Result(f"Marking {items} as {draft.mark}" if draft.mark else f"Repairing {items}")


def _preview(
    console: Console, draft: RepairDraft, request: types.RepairRequest, plan: types.RepairDetail
) -> None:
    items, left_out = plan["items"], plan["left_out"]
    if items:
        size = f"{counted(len(items), 'item')} of {counted(len(plan['jobs']), 'job')}"
        st.markdown(f"**{size}** {_effect(draft, plan)}.")
        columns = [Column("Action", _action)]
        if any(item["inputs"] for item in items):
            columns.append(Column("Inputs", _inputs, style="prose"))
        work_table(
            console, items, *columns, key="planned", filters=plan["plan"], page_size=ROWS_SHOWN
        )
    # If all work is left out, its table below explains why there is nothing to do.
    elif not left_out:
        hint = " Check **Work to include**, or select other days." if draft.which else ""
        wanted = "has succeeded for a fire time" if draft.mark == "wrong" else "is left to do"
        st.info(f"The selection has no work that {wanted}.{hint}", icon=":material/info:")
    if undated := sorted({item["job"] for item in items if item["may_ignore_date"]}):
        st.warning(
            f"**{plain(abridged_list(undated, 3))} may process today's data** instead of the "
            "earlier day's. Nothing in the definition reads `CHRONOS_DATE` or `run.date`."
        )
    if repeats := _needless_repeats(request, plan):
        st.warning(f"{counted(repeats, 'item')} already succeeded, and will be done a second time.")
    if left_out:
        is_blocked = any(work["code"] == "blocked" for work in left_out)
        hint = " Repair the upstream job, and include downstream jobs." if is_blocked else ""
        st.markdown(f"**{counted(len(left_out), 'item is', 'items are')} left out.**{hint}")
        work_table(console, left_out, key="left_out", filters=plan["plan"], page_size=ROWS_SHOWN)
    for warning in draft.warnings:
        st.warning(plain(format_warning(warning)))


def _effect(draft: RepairDraft, plan: types.RepairDetail) -> str:
    if draft.mark == "done":
        return "will count as done without running"
    if draft.mark == "wrong":
        return "will be out of date, and so will any dependent work. Nothing runs yet"
    if len(plan["jobs"]) == 1:
        return "will run in this order" if plan["items"][1:] else "will run"
    if plan["takes_turns"]:
        return "will run. Each chain finishes one day before it starts the next"
    return "will run. Jobs run at the same time unless one depends on the other"


def _action(item: Row) -> Cell:
    return badge(*ACTIONS.get(item["action"], (item["action"], "blue")))


def _inputs(item: Row) -> Cell:
    values = item["inputs"].items()
    return ", ".join(f"{name}: {json.dumps(value, ensure_ascii=False)}" for name, value in values)
