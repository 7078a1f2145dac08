"""Bulk actions on the selected jobs, with a preview beforehand and undo afterwards."""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final, Literal

import pandas as pd
import streamlit as st

from app.client.api import ApiClient
from app.client.errors import ApiError, Unreachable
from app.console.session import Console, show_failure
from app.console.widgets.format import clock, plain
from app.console.widgets.pauses import length_and_note
from engine.core.english import counted
from engine.model.jobs.tags import split_tag

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

_DONE: Final = "bulk_done"
_LISTED_MAX: Final = 12
_NOT_FOUND: Final = 404


@dataclass(frozen=True, slots=True)
class Action:
    """An action that applies to several jobs at once. `do` is its name in the API."""

    label: str
    icon: str
    do: Literal["run", "change", "pause", "enable", "disable", "delete"]
    past: str
    effect: str

    @property
    def needs(self) -> str:
        """The permission that the bulk action requires."""
        return _NEEDS.get(self.do, f"job:{self.do}")


_NEEDS: Final = {"run": "job:trigger", "change": "job:update", "pause": "pause:create"}
ACTIONS: Final = (
    Action(
        *("Run now", ":material/play_arrow:", "run", "started"),
        "Each job runs once, now. The schedules do not change.",
    ),
    Action(
        *("Change", ":material/edit:", "change", "changed"),
        "Each job gets a new version. You can undo all of the changes together.",
    ),
    Action(
        *("Pause", ":material/pause:", "pause", "paused"),
        "The jobs' scheduled runs are skipped during the pause, with your note as the reason.",
    ),
    Action(
        *("Enable", ":material/toggle_on:", "enable", "enabled"),
        "The jobs run again from their next scheduled time.",
    ),
    Action(
        *("Disable", ":material/toggle_off:", "disable", "disabled"),
        "The jobs stop running until you enable them again.",
    ),
    Action(
        *("Delete", ":material/delete:", "delete", "deleted"),
        "The jobs stop running, and active runs are cancelled. Their history is kept.",
    ),
)
FIELDS: Final = {
    "timezone": ("Time zone", "Europe/Berlin"),
    "tag": ("Add or change a tag", "owner:ann"),
    "untag": ("Remove a tag", "owner"),
    "schedule": ("Schedule", "30 2 * * *"),
    "namespace": ("Namespace", "default"),
    "timeout": ("Timeout", "5m"),
    "window": ("Window", "10m"),
    "calendar": ("Calendar", "munich"),
    "description": ("Description", ""),
    "any": ("Any field, as JSON", '{"retry_policy": {"max_attempts": 5}}'),
}
"""The job fields that can be changed in bulk, each with its label and an example."""


@st.dialog("Confirm bulk action", width="large")
def confirm_bulk_action(console: Console, action: Action, jobs: Sequence[types.Job]) -> None:
    """Show the dialog that confirms a bulk action. A rejected job does not block others."""
    names = [f"**{plain(job['name'])}** :gray[{plain(job['namespace'])}]" for job in jobs]
    overflow = f" and {len(names) - _LISTED_MAX:,} more" if len(names) > _LISTED_MAX else ""
    st.markdown(f"{counted(len(jobs), 'job')}: {', '.join(names[:_LISTED_MAX])}{overflow}")
    request: types.BulkRequest = {"do": action.do, "jobs": [job["id"] for job in jobs]}
    if action.do == "change":
        request["change"] = _change()
        if request["change"] is None or not _preview(console, request):
            return
    elif action.do == "pause":
        request["pause"] = length_and_note("bulk_pause")
    st.caption(action.effect)
    label = f"{action.label} · {counted(len(jobs), 'job')}"
    if st.button(label, type="primary", icon=action.icon, key="bulk_really"):
        done = console.carry_out(
            f"bulk_{hash(json.dumps(request, sort_keys=True))}",
            lambda key: _apply_bulk_action(console.client, request, key),
        )
        if done is not None:
            _remember(action.past, done)
            st.rerun()


def _apply_bulk_action(client: ApiClient, request: types.BulkRequest, key: str) -> types.BulkDone:
    """Apply a bulk action, job by job if the node is too old to have the bulk API."""
    single_job_calls: dict[str, Callable[..., object]] = {
        "run": client.jobs.trigger,
        "enable": client.jobs.enable,
        "disable": client.jobs.disable,
        "delete": client.jobs.delete,
    }
    try:
        return client.bulk.apply(request, idempotency_key=key)
    except ApiError as error:
        if error.status != _NOT_FOUND or request["do"] not in single_job_calls:
            raise
    done: types.BulkDone = {"changed": [], "skipped": [], "undo": None}
    for job in request["jobs"]:
        try:
            single_job_calls[request["do"]](job, idempotency_key=f"{key}:{job}")
            done["changed"].append({"job_id": job, "job": job, "version": 0, "differences": []})
        except ApiError as error:
            done["skipped"].append({"job_id": job, "job": job, "reason": error.message})
    return done


def _change() -> dict[str, Any] | None:
    """Show the fields for a bulk change, and return a merge patch, or None if incomplete."""
    row = st.columns([1, 2])
    field = row[0].selectbox(
        "Field", list(FIELDS), format_func=lambda name: FIELDS[name][0], key="bulk_field"
    )
    label, example = FIELDS[field]
    text = row[1].text_input(label, placeholder=example, key=f"bulk_{field}").strip()
    if not text:
        return None
    if field in ("tag", "untag"):
        key, value = split_tag(text)
        return {"tags": {key: (value or "") if field == "tag" else None}}
    if field != "any":
        return {field: text}
    try:
        patch = json.loads(text)
    except ValueError as error:
        st.markdown(f":red[{plain(str(error))}]")
        return None
    return patch if isinstance(patch, dict) else None


def _preview(console: Console, request: types.BulkRequest) -> bool:
    """Show a preview of a bulk change, and return whether any job would change."""
    try:
        plan = console.client.bulk.apply(request, dry_run=True)
    except (ApiError, Unreachable) as error:
        show_failure(error)
        return False
    rows = [(change["job"], row) for change in plan["changed"] for row in change["differences"]]
    if rows:
        table = pd.DataFrame(
            {
                "job": [job for job, _ in rows],
                "field": [row["field"] for _, row in rows],
                "today": [_text(row["before"]) for _, row in rows],
                "then": [_text(row["after"]) for _, row in rows],
            }
        )
        summary = f"{counted(len(rows), 'field')} of {counted(len(plan['changed']), 'job')}"
        st.dataframe(table, hide_index=True, key="bulk_preview", alt=f"{summary} that would change")
    for skipped in plan["skipped"][:_LISTED_MAX]:
        st.caption(f"{plain(skipped['job'])} will be skipped: {plain(skipped['reason'])}")
    return bool(plan["changed"])  # a changed secret is not listed as a field


def _text(value: Any) -> str:
    return value if isinstance(value, str) else json.dumps(value)


def _remember(past: str, done: types.BulkDone) -> None:
    st.session_state[_DONE] = (past, done)


def last_action(console: Console) -> None:
    """Show the result of the last bulk action, with any skipped jobs and an Undo button."""
    if _DONE not in st.session_state:
        return
    past, done = st.session_state[_DONE]
    with st.container(horizontal=True, vertical_alignment="center", key="bulk_last"):
        text = f":material/check: {counted(len(done['changed']), 'job')} {past}"
        if done["skipped"]:
            first = done["skipped"][0]
            text += f" · {len(done['skipped'])} skipped: {plain(first['job'])}: "
            text += plain(first["reason"])
        st.markdown(text, width="content")
        if done["undo"] and st.button("Undo", icon=":material/undo:", key="bulk_undo"):
            _undo(console, done["undo"])
        if st.button(
            "",
            icon=":material/close:",
            type="tertiary",
            key="bulk_seen",
            help="Dismiss this message",
        ):
            del st.session_state[_DONE]
            st.rerun()


def _undo(console: Console, request: types.BulkRequest) -> None:
    done = console.carry_out(
        f"bulk_undo_{hash(json.dumps(request, sort_keys=True))}",
        lambda key: console.client.bulk.apply(request, idempotency_key=key),
    )
    if done is not None:
        _remember("reverted", {**done, "undo": None})
        st.rerun()


def undoable_changes(console: Console) -> None:
    """List the bulk changes by any user that can still be undone."""
    try:
        batches = console.client.bulk.list_batches()["batches"]
    except ApiError as error:
        if error.status != _NOT_FOUND:
            raise
        batches = []  # nodes of older releases do not record bulk changes
    if not batches:
        st.caption("There are no bulk changes to undo.")
    for batch in batches:
        with st.container(horizontal=True, vertical_alignment="center"):
            jobs = counted(batch["undoable"], "job")
            st.markdown(
                f"{jobs}: {plain(batch['note'])}  \n"
                f":gray[{plain(batch['by'])} · {clock(batch['at'], console.zone)}]",
                width="stretch",
            )
            if st.button("Undo", icon=":material/undo:", key=f"undo_{batch['batch']}"):
                _undo(console, {"do": "undo", "batch": batch["batch"]})
