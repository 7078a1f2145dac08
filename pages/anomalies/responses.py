"""The buttons with which a user responds to one anomaly, or to several."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Final, Literal

import streamlit as st

from app.client.errors import ApiError
from app.console.session import Console
from app.console.table import Item, confirm_each
from app.console.widgets.button_keys import subject_key
from app.console.widgets.format import plain
from engine.model.workflows.workflow import is_step
from pages.anomalies import feedback
from pages.anomalies.charts import DETECTOR, marked_view
from pages.anomalies.wording import anomaly_jobs
from pages.jobs.metric_goal import goal_button

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

Change = Literal["acknowledge", "mute", "resolve", "reopen"]
CHANGES: Final[dict[Change, tuple[str, str]]] = {
    "acknowledge": ("acknowledged", "Mark this anomaly as seen."),
    "mute": ("muted", "Hide this anomaly until it ends."),
    "resolve": ("resolved", "Mark this anomaly as over, or accept the new level as normal."),
    "reopen": ("open", "Mark this anomaly as open again."),
}
"""The state to which each change leads, and its effect."""
MENU: Final = "menu_of_anomaly"
SECTION: Final = "anomalies_show"
"""The URL parameter that shows an anomaly's "runs" or "comments"."""


def is_measured(anomaly: types.Finding) -> bool:
    """Return whether an anomaly has values to chart, which a change of columns has not."""
    return anomaly["signal"] != "table"


def response_buttons(console: Console, anomaly: types.Finding) -> None:
    """Show the usual next steps, and a menu with the other responses."""
    identity, may_respond = anomaly["id"], console.may("finding:update", anomaly["namespace"])
    note = st.session_state.get(f"note_{identity}", "")
    with st.container(horizontal=True, vertical_alignment="center", gap="xsmall"):
        if st.button("Open the run", type="primary", key="finding_run"):
            console.go("execution", id=anomaly["execution_id"])
        if may_respond and anomaly["state"] == "open":
            feedback.expected_button(console, anomaly, note)
        elif may_respond:
            label = "Undo feedback" if anomaly.get("feedback") else "Reopen"
            _change_button(console, anomaly, "reopen", note, label, "secondary")
        if is_measured(anomaly) and st.button("Explore", key="finding_explore"):
            console.go("explore", **marked_view(console, anomaly)[0].params(console))
        with st.popover("More", key=MENU, on_change="rerun"), st.container(gap=None):
            if may_respond and not anomaly.get("feedback"):
                _responses(console, anomaly, note)
            _sections(console, anomaly)
            _links(console, anomaly)
        # A goal is a field of the job, and an imported job has no definition to store it in.
        if anomaly["imported"]:
            st.caption("Imported: this cluster has no such job.")
        elif anomaly["signal"] in ("metric", "duration"):
            _goal(console, anomaly)


def _responses(console: Console, anomaly: types.Finding, note: str) -> None:
    st.text_input(
        "Note",
        key=f"note_{anomaly['id']}",
        placeholder="A note for your response",
        label_visibility="collapsed",
    )
    change: Change
    for change in ("acknowledge", "resolve", "mute"):
        if CHANGES[change][0] != anomaly["state"]:
            _change_button(console, anomaly, change, note, change.capitalize(), "tertiary")
    feedback.other_buttons(console, anomaly, note)


def _sections(console: Console, anomaly: types.Finding) -> None:
    """Show the buttons that add a section below the anomaly, in place of the previous one."""

    def show(params: dict[str, str]) -> None:
        for name in (SECTION, DETECTOR):
            st.query_params.pop(name, None)
        st.query_params.update(params)
        st.session_state[MENU] = False

    sections = {"Show the runs": {SECTION: "runs"}}
    if is_measured(anomaly):
        sections["Show the detection method"] = {DETECTOR: ""}
    if console.may("discussion:create", anomaly["namespace"]):
        sections["Add a comment"] = {SECTION: "comments"}
    for label, params in sections.items():
        st.button(label, type="tertiary", on_click=show, args=(params,))


def _links(console: Console, anomaly: types.Finding) -> None:
    if is_measured(anomaly) and st.button("Open in SQL", type="tertiary", key="finding_sql"):
        spec, _ = marked_view(console, anomaly)
        console.go("sql", sql=spec.request(console, "chart")["sql"])
    if not anomaly["imported"] and st.button("Open job", type="tertiary", key="finding_job"):
        console.go("job", id=anomaly["job_id"])
    if st.button("Permalink", type="tertiary", key="finding_link"):
        console.go("anomalies", finding=anomaly["id"])
    group = anomaly.get("group_id", "")
    is_member = group not in ("", anomaly["id"])
    if is_member and st.button("Open group", type="tertiary", key="finding_group"):
        console.go("anomalies", finding=group)


def _goal(console: Console, anomaly: types.Finding) -> None:
    if is_step(anomaly["job_id"]):  # its goals are part of its workflow's definition
        return
    with suppress(ApiError):  # the user may be allowed to read only the job's runs
        goal_button(console, console.client.jobs.read(anomaly["job_id"]), anomaly.get("metric", ""))


def _change_button(
    console: Console,
    anomaly: types.Finding,
    change: Change,
    note: str,
    label: str,
    look: Literal["secondary", "tertiary"],
) -> None:
    identity, (state, effect) = anomaly["id"], CHANGES[change]
    prefix = "undo" if anomaly.get("feedback") else change
    key = subject_key(f"{prefix}_{identity}", feedback.state_label(anomaly))
    if not st.button(label, help=effect, key=key, type=look):
        return
    request = partial(console.client.findings.update_status, identity, change, note=note)
    name = f"{change}_{identity}_{note}"
    if console.carry_out(name, lambda key: request(idempotency_key=key), state.capitalize()):
        st.query_params[feedback.CHOSEN] = identity  # it stays, so that the user can reopen it
        st.rerun()


def change_several(console: Console, anomalies: Sequence[types.Finding]) -> None:
    """Draw the dialog that acknowledges or resolves some of the listed anomalies."""
    names = {row["id"]: f"{anomaly_jobs(row)}: {row['title']}" for row in anomalies}
    change: Change = st.radio(
        "Response", ("acknowledge", "resolve"), format_func=str.capitalize, horizontal=True
    )
    items = [
        Item(identity, name)
        for identity, name in names.items()
        if st.checkbox(plain(name), key=f"several_{identity}")
    ]
    if not items:
        st.caption("Choose at least one anomaly.")
        return
    request = partial(console.client.findings.update_status, action=change)
    verb, past = change.capitalize(), CHANGES[change][0]
    if result := confirm_each(console, items, request, noun="anomaly", verb=verb, past=past):
        skipped = (f"{name}: {reason}" for name, reason in result.skipped)
        console.flash("\n\n".join(map(plain, (result.summary, *skipped))))
        st.rerun()
