"""Console page that upgrades a job to a newer template version with a three-way merge."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, Literal

import streamlit as st

from app.console.drafts import draft_of
from app.console.page import Page
from app.console.session import Console
from app.console.widgets.button_keys import is_click_current
from app.console.widgets.format import plain
from app.console.widgets.layout import card, empty_state, header
from pages.templates.variables import Form

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


PAGE = Page("Upgrade", ":material/upgrade:", 11, "Marketplace", hidden=True)
Side = Literal["mine", "theirs"]
SIDES: dict[Side, str] = {"mine": "Keep mine", "theirs": "Use the template's"}
KINDS = {
    "conflict": ":red-badge[:material/call_split: conflict]",
    "updated": ":green-badge[updated]",
    "kept": ":blue-badge[yours, kept]",
    "agreed": ":gray-badge[the same on both sides]",
}
HEADS = {"base": "As installed", "mine": "Yours now", "theirs": "New version"}


def render(console: Console) -> None:
    identity = st.query_params.get("id", "")
    if not identity:
        empty_state("No job chosen", "Open one from the Marketplace.", key="upgrade")
        console.link("Installed jobs", "installed")
        return
    job = console.client.jobs.read(identity)
    first = console.client.jobs.upgrade(identity, {"dry_run": True})
    draft = draft_of(f"upgrade_{identity}", job)
    form = Form(draft)
    span = f"{first['template']} · {first['from_version']} → {first['to_version']}"
    with header(f"Upgrade {job['name']}", span):
        button_slot = st.empty()
    _release_notes(first)
    note = st.empty()
    if first["needs"]:
        with card(
            "Required values",
            "stored secrets cannot be read back, so enter them again",
            key="needs",
        ):
            for variable in first["needs"]:
                form.show_fields({variable["name"]: variable})
                st.caption(plain(variable["reason"]))
    plan = first
    if form.values:
        plan = console.client.jobs.upgrade(identity, {"values": form.values, "dry_run": True})
    decided = _changes(plan)
    draft.record_initial_values()
    open_ones = [name for name in plan["conflicts"] if name not in decided]
    waits = bool(plan["needs"] or open_ones)
    moves = plan["from_version"] != plan["to_version"] or bool(form.values)
    if reason := _blocked_reason(plan, open_ones):
        note.caption(f":material/info: {reason}")
    pressed = button_slot.button(
        "Upgrade",
        type="primary",
        icon=":material/upgrade:",
        disabled=waits or not moves,
        key=draft.button_key,
    )
    console.link(f"Job {plain(job['name'])}", "job", id=identity)
    if is_click_current(pressed, "upgrade", identity, job["version"], plan["to_version"]):
        done = console.carry_out(
            f"upgrade_{identity}_{job['version']}_{hash(str((form.values, decided)))}",
            lambda key: console.client.jobs.upgrade(
                identity, {"values": form.values, "resolve": decided}, idempotency_key=key
            ),
            f"Upgraded to {plan['to_version']}",
        )
        if done is not None:
            draft.discard()
            console.go("job", id=identity)


def _blocked_reason(plan: types.TemplateUpgrade, open_ones: list[str]) -> str:
    if plan["needs"]:
        return "Fill in the values below to upgrade."
    names = ", ".join(f"`{name}`" for name in open_ones)
    return (
        f"Both you and the template changed {names}. Choose which value to keep."
        if open_ones
        else ""
    )


def _release_notes(plan: types.TemplateUpgrade) -> None:
    for release in plan["news"]:
        if release["changes"]:
            st.markdown(f":violet-badge[{release['version']}] &nbsp;{plain(release['changes'])}")


def _changes(plan: types.TemplateUpgrade) -> dict[str, Side]:
    """Show the fields that differ, conflicts first, and return the side chosen for each."""
    if plan["needs"]:
        return {}
    if not plan["changes"]:
        empty_state(
            "Nothing differs",
            "The job already matches this version of the template.",
            key="no_changes",
        )
        return {}
    decided: dict[str, Side] = {}
    order = list(KINDS)
    for change in sorted(plan["changes"], key=lambda change: order.index(change["kind"])):
        field, kind = change["field"], change["kind"]
        with st.container(border=True, gap="xsmall", key=f"change_{field}"):
            st.markdown(f"`{field}` &nbsp;{KINDS[kind]}")
            for column, (side, head) in zip(st.columns(3), HEADS.items(), strict=True):
                column.caption(head)
                column.code(_value(change.get(side)), language=None, wrap_lines=True)
            if kind == "conflict":
                chosen = st.segmented_control(
                    f"Value to keep for {field}",
                    list(SIDES),
                    format_func=SIDES.__getitem__,
                    key=f"side_{field}",
                )
                if chosen:
                    decided[field] = chosen
    return decided


def _value(value: Any) -> str:
    if value is None:
        return "(nothing)"
    if isinstance(value, str):
        try:
            return json.dumps(json.loads(value), indent=2, ensure_ascii=False)
        except ValueError:
            return value or "(empty)"
    return json.dumps(value, indent=2, ensure_ascii=False)
