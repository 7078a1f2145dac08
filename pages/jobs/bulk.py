"""The actions on selected jobs. Each is confirmed first, and most can be undone."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from http import HTTPStatus
from typing import TYPE_CHECKING, Any, Final, cast

import streamlit as st

from app.client.api import ApiClient
from app.client.errors import ApiError
from app.console.session import Console
from app.console.table import Action, Item, Result, name_items, report_result
from app.console.widgets.button_keys import is_click_current
from app.console.widgets.format import clock, plain
from app.console.widgets.pauses import length_and_note, pause_label
from app.console.widgets.run_inputs import changed_inputs
from engine.core.english import counted
from pages.jobs.bulk_change import change_fields, preview, replace_fields
from pages.jobs.deleted_jobs import DELETION_EFFECT, restore_jobs
from pages.jobs.export import jobs_yaml
from pages.jobs.job_columns import SWITCH_OFF, SWITCH_ON
from pages.work.run_work import offer_repair

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


@dataclass(frozen=True, slots=True, kw_only=True)
class BulkAction:
    """An action of the bulk API, whose name there is `do`.

    Attributes:
        needs: the permission that it requires.
        options: shows its fields, and returns them for the request, or None if they are incomplete.
    """

    label: str
    do: str
    past: str
    needs: str
    effect: str
    applies: Callable[[types.ListedJob], bool] = lambda _: True
    options: Callable[[], dict[str, Any] | None] = dict


ACTIONS: Final = (
    BulkAction(
        label="Run now",
        do="run",
        past="started",
        needs="job:trigger",
        effect="Each job runs once, now. The schedules do not change.",
    ),
    BulkAction(
        label="Pause",
        do="pause",
        past="paused",
        needs="pause:create",
        effect="Scheduled runs are skipped during the pause, with your note as the reason.",
    ),
    BulkAction(
        label="Resume",
        do="resume",
        past="resumed",
        needs="pause:delete",
        effect="The jobs' pauses end. Runs that were already skipped are not started.",
        applies=lambda job: bool(job.get("paused")),
    ),
    BulkAction(
        label="Enable",
        do="enable",
        past="enabled",
        needs="job:enable",
        effect="The jobs run again from their next scheduled time.",
        applies=lambda job: not job["enabled"],
    ),
    BulkAction(
        label="Disable",
        do="disable",
        past="disabled",
        needs="job:disable",
        effect="The jobs stop running until you enable them again.",
        applies=lambda job: job["enabled"],
    ),
    BulkAction(
        label="Change",
        do="change",
        past="changed",
        needs="job:update",
        effect="Each job gets a new version. You can undo all of the changes together.",
        options=change_fields,
    ),
    BulkAction(
        label="Find and replace",
        do="replace",
        past="changed",
        needs="job:update",
        effect="Targets and descriptions are searched, and letter case matters. You can undo this.",
        options=replace_fields,
    ),
    BulkAction(
        label="Delete",
        do="delete",
        past="deleted",
        needs="job:delete",
        effect=DELETION_EFFECT,
    ),
)


def job_actions(console: Console) -> list[Action[types.ListedJob]]:
    """Return the actions of the job table for which the user has the permission."""
    actions: list[Action[types.ListedJob]] = [
        Action(action.label, partial(_confirm, console, action), applies=action.applies)
        for action in ACTIONS
        if console.may(action.needs)
    ]
    return [
        *actions,
        Action("Export", partial(_export, console)),
        Action(SWITCH_ON, partial(_switch, console, "enable"), is_immediate=True),
        Action(SWITCH_OFF, partial(_switch, console, "disable"), is_immediate=True),
    ]


def _switch(console: Console, do: str, items: list[Item]) -> Result | None:
    result = _send(console, _request(do, items), f"{do}d")
    return result and Result(result.summary, result.skipped)  # the switch itself undoes it


def _request(do: str, items: list[Item]) -> types.BulkRequest:
    request = cast("types.BulkRequest", {"do": do, "jobs": [item.id for item in items]})
    if do == "enable":  # it also approves a version, which must be the one that the user saw
        request["versions"] = {item.id: item.version for item in items}
    if do == "resume":
        request["pauses"] = [item.seen["id"] for item in items if item.seen]
    return request


def _describe_pauses(items: list[Item]) -> None:
    pauses = Counter((item.seen["by"], item.seen["note"]) for item in items if item.seen)
    for (by, note), count in pauses.items():
        text = f"{counted(count, 'job')} paused by {by}"
        st.markdown(f":material/pause_circle: {plain(f'{text}: {note}' if note else text)}")


def _export(console: Console, items: list[Item]) -> None:
    name_items(items, "job")
    st.caption(
        "`chronosctl apply -f jobs.yaml` accepts the file. Credentials in URLs, headers and "
        "authentication are left out, but bodies and commands are exported as they are."
    )
    text = jobs_yaml(console, [item.id for item in items])
    st.download_button("Download YAML", text, "jobs.yaml", type="primary", on_click="ignore")


def _confirm(console: Console, action: BulkAction, items: list[Item]) -> Result | None:
    """Draw the dialog of a bulk action. A rejected job does not block the others."""
    name_items(items, "job")
    if action.do == "run" and len(items) == 1:
        return _run_one(console, items[0])
    if action.do == "resume":
        _describe_pauses(items)
    options = _pause_options(console) if action.do == "pause" else action.options()
    st.caption(action.effect)
    if options is None:
        return None
    request = cast("types.BulkRequest", _request(action.do, items) | options)
    if action.needs == "job:update":
        return _confirm_edit(console, action, request)
    label = pause_label(options["pause"], console.zone) if action.do == "pause" else action.label
    is_clicked = st.button(
        f"{label} · {counted(len(items), 'job')}", type="primary", key="table_confirm"
    )
    return _send(console, request, action.past, items) if is_clicked else None


def _pause_options(console: Console) -> dict[str, Any] | None:
    pause = length_and_note("bulk_pause", console.zone)
    return None if pause is None else {"pause": pause}


def _confirm_edit(
    console: Console, action: BulkAction, request: types.BulkRequest
) -> Result | None:
    """Preview an edit. The button sends the versions that were previewed when it was drawn."""
    drawn, versions = st.session_state.pop("bulk_clicked", (None, {}))
    if drawn == request:
        exact: types.BulkRequest = {**request, "jobs": list(versions), "versions": versions}
        if result := _send(console, exact, action.past):
            return result
    elif drawn:
        st.markdown(":orange[Nothing was changed yet. Check the new preview, and confirm it.]")
    if versions := preview(console, request):
        remember = partial(st.session_state.update, bulk_clicked=(request, versions))
        label = f"{action.label} · {counted(len(versions), 'job')}"
        st.button(label, type="primary", key="table_confirm", on_click=remember)
    return None


def _run_one(console: Console, item: Item) -> Result | None:
    """Ask for the inputs that a job declares, and run it."""
    job = console.client.jobs.read(item.id)
    offer_repair(console, job)
    inputs = changed_inputs(job, key=item.id)
    body: types.RunInputs | None = {"inputs": inputs} if inputs else None
    is_clicked = st.button("Run now · 1 job", type="primary", key="table_confirm")
    if not is_click_current(is_clicked, "run_one", item.id, job["version"]):
        return None
    started = console.carry_out(
        f"run_{item.id}_{inputs}",
        lambda key: console.client.jobs.trigger(item.id, body, idempotency_key=key),
    )
    return None if started is None else Result(f"Started {item.label}")


def _send(
    console: Console, request: types.BulkRequest, past: str, items: Sequence[Item] = ()
) -> Result | None:
    done = console.carry_out(
        f"bulk_{hash(json.dumps(request, sort_keys=True))}",
        lambda key: _apply_bulk_action(console.client, request, key),
    )
    if done is None:
        return None
    undo: Callable[[], Result | None] | None = None
    if request["do"] == "delete" and done["changed"]:  # a job returns before those that need it
        deleted = [Item(row["job_id"], row["job"]) for row in reversed(done["changed"])]
        undo = partial(restore_jobs, console, deleted)
    elif done["undo"] and past != "reverted":
        undo = partial(_send, console, cast("types.BulkRequest", done["undo"]), "reverted")
    names = {item.id: item.label for item in items}  # the node cannot name a deleted job
    return Result(
        f"{counted(len(done['changed']), 'job')} {past}",
        [(names.get(row["job"], row["job"]), row["reason"]) for row in done["skipped"]],
        undo,
    )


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
        if error.status != HTTPStatus.NOT_FOUND or request["do"] not in single_job_calls:
            raise
    done: types.BulkDone = {"changed": [], "skipped": [], "undo": None}
    for job in request["jobs"]:
        try:
            single_job_calls[request["do"]](job, idempotency_key=f"{key}:{job}")
            done["changed"].append({"job_id": job, "job": job, "version": 0, "differences": []})
        except ApiError as error:
            done["skipped"].append({"job_id": job, "job": job, "reason": error.message})
    return done


def undoable_changes(console: Console) -> None:
    """List the bulk changes by any user that can still be undone."""
    batches = console.client.bulk.list_batches()["batches"]
    if not batches:
        st.caption(
            "There are no bulk changes to undo. To restore a job, filter by the state **deleted**."
        )
    for batch in batches:
        with st.container(horizontal=True, vertical_alignment="center"):
            jobs = counted(batch["undoable"], "job")
            st.markdown(
                f"{jobs}: {plain(batch['note'])}  \n"
                f":gray[{plain(batch['by'])} · {clock(batch['at'], console.zone)}]",
                width="stretch",
            )
            request: types.BulkRequest = {"do": "undo", "batch": batch["batch"]}
            is_clicked = st.button("Undo", icon=":material/undo:", key=f"undo_{batch['batch']}")
            if is_clicked and (result := _send(console, request, "reverted")):
                report_result("jobs", result)
                st.rerun()
