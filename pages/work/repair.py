"""The form that previews a repair, and starts exactly what it has shown."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final, Literal

import streamlit as st

from app.client.errors import ApiError
from app.client.policy_warnings import collect_warnings, format_warning
from app.console.session import Console
from app.console.table import Cell, Column, Item, Result, badge
from app.console.widgets.button_keys import is_click_current
from app.console.widgets.format import plain
from app.console.widgets.live import showing_errors
from engine.core import limits
from engine.core.english import counted
from engine.core.ids import new_request_id
from pages.work.columns import Row, work_table

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

Which = Literal["outstanding", "incomplete", "all"]
WHICH: Final[dict[Which, str]] = {
    "outstanding": "Failed and missed",
    "incomplete": "Also skipped or never run",
    "all": "Also succeeded (run anyway)",
}
ACTIONS: Final = {"run_again": ("run again", "orange"), "mark_done": ("mark as done", "gray")}
ROWS_SHOWN: Final = 6


@dataclass
class RepairDraft:
    """The work that one opening of the form is about, and its latest preview.

    Attributes:
        which: the initial choice of work to include. Without it, the form offers no choice.
        previewed: the request that `plan` and `warnings` belong to.
    """

    work: types.RepairRequest
    mark_done: bool = False
    which: Which | None = None
    key: str = field(default_factory=new_request_id)
    previewed: types.RepairRequest | None = None
    plan: types.RepairDetail | None = None
    warnings: Sequence[Mapping[str, Any]] = ()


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
    plan = _plan(console, draft, request)
    if request["force"] or any(work["code"] == "needs_force" for work in plan["left_out"]):
        st.checkbox("Include work that may already have had its effect", key=f"force_{draft.key}")
    label = "Why does it count as done?" if draft.mark_done else "Note"
    note = st.text_input(label, max_chars=limits.NOTE.maximum, key=f"note_{draft.key}").strip()
    repeats = any(item["action"] == "run_again" for item in plan["items"])
    verb = "Mark as done" if draft.mark_done else "Run anyway" if repeats else "Start repair"
    is_clicked = st.button(verb, type="primary", key="repair_confirm", disabled=not plan["items"])
    if is_click_current(is_clicked, "repair", draft.key, plan["plan"]):
        if result := _start(console, draft, request | {"note": note, "plan": plan["plan"]}):
            return result
        plan = _plan(console, draft, request)
        is_click_current(False, "repair", draft.key, plan["plan"])
    with preview:
        _preview(console, draft, plan)
    return None


def _options(draft: RepairDraft) -> types.RepairRequest:
    which: Which = "outstanding"
    if draft.which:
        choices = [choice for choice in WHICH if choice != "all" or not draft.mark_done]
        which = st.radio(
            "Work to include",
            choices,
            choices.index(draft.which),
            format_func=WHICH.__getitem__,
            horizontal=True,
            key=f"which_{draft.key}",
        )
    downstream = st.checkbox(
        "Include downstream jobs", not draft.mark_done, key=f"downstream_{draft.key}"
    )
    force = bool(st.session_state.get(f"force_{draft.key}"))
    return {"which": which, "downstream": downstream, "mark_done": draft.mark_done, "force": force}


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
    if draft.mark_done and not request["note"]:
        st.error("Say why this work counts as done.", icon=":material/error:")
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
    return Result(f"Marking {items} as done" if draft.mark_done else f"Repairing {items}")


def _preview(console: Console, draft: RepairDraft, plan: types.RepairDetail) -> None:
    items, left_out = plan["items"], plan["left_out"]
    if items:
        size = f"{counted(len(items), 'item')} of {counted(len(plan['jobs']), 'job')}"
        if draft.mark_done:
            effect = "will count as done without running"
        elif len(plan["jobs"]) == 1:
            effect = "will run in this order"
        else:
            effect = "will run. Jobs run at the same time unless one depends on the other"
        st.markdown(f"**{size}** {effect}.")
        columns = [Column("Action", _action)]
        if any(item["inputs"] for item in items):
            columns.append(Column("Inputs", _inputs, style="prose"))
        work_table(
            console, items, *columns, key="planned", filters=plan["plan"], page_size=ROWS_SHOWN
        )
    elif not left_out:
        hint = " Check **Work to include**, or select other days." if draft.which else ""
        st.info(f"The selection has no work that is left to do.{hint}", icon=":material/info:")
    if repeats := sum(item["action"] == "run_again" for item in items):
        st.warning(f"{counted(repeats, 'item')} already succeeded, and will be done a second time.")
    if left_out:
        is_blocked = any(work["code"] == "blocked" for work in left_out)
        hint = " Repair the upstream job, and include downstream jobs." if is_blocked else ""
        st.markdown(f"**{counted(len(left_out), 'item is', 'items are')} left out.**{hint}")
        work_table(console, left_out, key="left_out", filters=plan["plan"], page_size=ROWS_SHOWN)
    for warning in draft.warnings:
        st.warning(plain(format_warning(warning)))


def _action(item: Row) -> Cell:
    return badge(*ACTIONS.get(item["action"], (item["action"], "blue")))


def _inputs(item: Row) -> Cell:
    values = item["inputs"].items()
    return ", ".join(f"{name}: {json.dumps(value, ensure_ascii=False)}" for name, value in values)
