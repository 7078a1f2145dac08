"""Shows how new values or a new template version change a job, and asks about conflicts."""

from __future__ import annotations

import difflib
import json
from typing import TYPE_CHECKING, Any, Literal

import streamlit as st

from app.console.widgets.format import plain, status_badge

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


Side = Literal["mine", "theirs"]
SIDES: dict[Side, str] = {"mine": "Keep mine", "theirs": "Use the template's"}
KINDS = {
    "conflict": status_badge("conflict", "red"),
    "updated": status_badge("updated", "green"),
    "kept": status_badge("yours, kept", "blue"),
    "agreed": status_badge("the same on both sides", "gray"),
}
UNSCROLLED_LENGTH_MAX = 300
UNSCROLLED_LINES_MAX = 14
HEADS = {"base": "As installed", "mine": "The job now", "theirs": "From the template"}


def show_changes(plan: types.TemplateUpgrade) -> dict[str, Side]:
    """Show the fields that differ, conflicts first, and return the side chosen for each."""
    for release in plan["news"]:
        st.markdown(
            f"{status_badge(release['version'], 'violet')} &nbsp;{plain(release['changes'])}"
        )
    for variable in plan["needs"]:
        st.markdown(plain(f"{variable['title']} {variable['reason']}."))
    if plan["conflicts"]:
        st.caption("Both you and the template changed a field. Choose which value to keep.")
    elif not (plan["changes"] or plan["needs"]):
        st.caption("The job already matches these values.")
    decided: dict[str, Side] = {}
    order = list(KINDS)
    for change in sorted(plan["changes"], key=lambda change: order.index(change["kind"])):
        field, kind = change["field"], change["kind"]
        with st.container(gap="xsmall", key=f"change_{field}"):
            st.markdown(f"`{field}` &nbsp;{KINDS[kind]}")
            if kind == "updated" and (lines := _script_difference(change)):
                is_long = len(lines) > UNSCROLLED_LINES_MAX
                st.code("\n".join(lines), language="diff", height=300 if is_long else "content")
                continue
            # Only a conflict also shows the value from which both sides started.
            sides = list(HEADS) if kind == "conflict" else ["mine", "theirs"]
            for column, side in zip(st.columns(len(sides)), sides, strict=True):
                text = _value(change.get(side))
                column.caption(HEADS[side])
                column.code(
                    text,
                    language=None,
                    wrap_lines=True,
                    height=200 if len(text) > UNSCROLLED_LENGTH_MAX else "content",
                )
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


def _script_difference(change: types.TemplateChange) -> list[str]:
    """Return the lines in which two scripts differ, or none if the values are not scripts."""
    old, new = change["mine"], change["theirs"]
    if not (isinstance(old, str) and isinstance(new, str) and "\n" in old):
        return []
    return [*difflib.unified_diff(old.splitlines(), new.splitlines(), lineterm="")][2:]


def _value(value: Any) -> str:
    if value is None:
        return "(nothing)"
    if isinstance(value, str):
        try:
            return json.dumps(json.loads(value), indent=2, ensure_ascii=False)
        except ValueError:
            return value or "(empty)"
    return json.dumps(value, indent=2, ensure_ascii=False)
