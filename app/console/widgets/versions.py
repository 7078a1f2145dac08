"""Compares an earlier version of a job or resource with the newest, and offers a rollback."""

from __future__ import annotations

import difflib
from collections.abc import Callable, Mapping, Sequence
from typing import Any

import streamlit as st

from app.console.widgets.format import clock, plain
from app.console.widgets.layout import section
from engine.model.credentials.redaction import HIDDEN


def earlier_version(
    versions: Sequence[Mapping[str, Any]],
    lines: Callable[[Mapping[str, Any]], Sequence[str]],
    *,
    key: str,
    zone: str,
    may_roll_back: bool,
    language: str = "json",
) -> int:
    """Compare a selected version with the newest; return its number on rollback, else 0.

    Args:
        versions: newest first, each with `config`, `created_at`, `created_by` and `comment`.
        lines: converts a version's document to the lines that are compared.
        key: the prefix of the fields' keys, which are also used in the URL.
        zone: the time zone for displayed times.
        may_roll_back: whether to offer the rollback.
        language: the language of the documents, for syntax highlighting.
    """
    if len(versions) < 2:
        st.caption(
            "There is only one version so far. Each edit adds a version, and you can restore "
            "any of them."
        )
        return 0
    by_number = {version["version"]: version for version in versions}
    newest, *numbers = by_number
    chosen = st.selectbox(
        "Compare with version",
        numbers,
        key=f"{key}_version",
        format_func=lambda number: version_label(by_number[number], zone),
    )
    earlier = by_number[chosen]
    authorship = f"{clock(earlier['created_at'], zone)} by {plain(earlier['created_by'])}"
    with section(f"Version {chosen}", f"{authorship} {plain(earlier['comment'])}", key="version"):
        view = st.segmented_control(
            "View",
            ["Differences", "Side by side"],
            default="Differences",
            key=f"{key}_diff",
            bind="query-params",
            label_visibility="collapsed",
            required=True,
        )
        names = (f"version {chosen}", f"version {newest}")
        texts = (lines(earlier["config"]), lines(by_number[newest]["config"]))
        if view == "Side by side":
            for column, name, text in zip(st.columns(2), names, texts, strict=True):
                column.caption(name)
                column.code("\n".join(text), language=language)
        else:
            diff = difflib.unified_diff(*texts, *names, lineterm="")
            st.code("\n".join(diff) or "no difference", language="diff")
        if lost := _changed_secrets(earlier, versions):
            st.caption(
                plain(
                    f"{', '.join(lost)}: this version had a different secret, which is no longer "
                    "stored."
                )
            )
        is_asked = may_roll_back and st.button(
            f"Roll back to version {chosen}",
            icon=":material/undo:",
            key=f"{key}_rollback",
            disabled=texts[0] == texts[1],
        )
    drawn_key = f"_{key}_newest_version"
    drawn, st.session_state[drawn_key] = st.session_state.get(drawn_key), newest
    if is_asked and drawn != newest:
        st.warning(
            f"Nothing was rolled back, because version {newest} was saved meanwhile. Check the "
            "differences above, and roll back again.",
            icon=":material/warning:",
        )
        return 0
    return int(chosen) if is_asked else 0


def _changed_secrets(
    earlier: Mapping[str, Any], versions: Sequence[Mapping[str, Any]]
) -> list[str]:
    """Return the names of the secret fields that have changed since a version."""
    later = [version for version in versions if version["version"] > earlier["version"]]
    changed = {name for version in later for name in version.get("fields", ())}
    return sorted(name for name in changed if earlier["config"].get(name) == HIDDEN)


def version_label(version: Mapping[str, Any], zone: str) -> str:
    """Return a version's label: its number, time, author and, if known, what it changed."""
    summary = version["comment"] or ", ".join(version.get("fields", ()))
    label = f"{version['version']} · {clock(version['created_at'], zone)} · {version['created_by']}"
    return f"{label} · {summary}" if summary else label
