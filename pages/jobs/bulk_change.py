"""The fields and the preview of a bulk change, and of find and replace."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.session import Console, show_failure
from app.console.table import Column, lines, table
from app.console.widgets.format import plain
from engine.core.english import counted
from engine.model.jobs.tags import split_tag

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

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
PREVIEW_ROWS: Final = 6
SKIPPED_MAX: Final = 5

_Change = tuple[str, str, str, str]
"""A job, the path of a field, and its value before and after."""


def change_fields() -> dict[str, Any] | None:
    """Show the fields of a bulk change, and return its options, or None if it is incomplete."""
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
        return {"change": {"tags": {key: (value or "") if field == "tag" else None}}}
    try:
        return {"change": json.loads(text) if field == "any" else {field: text}}
    except ValueError as error:
        st.markdown(f":red[{plain(str(error))}]")
        return None


def replace_fields() -> dict[str, Any] | None:
    """Show the fields of find and replace, and return its options, or None if it is incomplete."""
    left, right = st.columns(2)
    find = left.text_input("Find", placeholder="old.example.com", key="bulk_find")
    replacement = right.text_input("Replace with", placeholder="new.example.com", key="bulk_with")
    return {"find": find, "replacement": replacement} if find else None


def preview(console: Console, request: types.BulkRequest) -> dict[str, int]:
    """Show what a request would change, and return the version of each job that it would change."""
    try:
        plan = console.client.bulk.apply(request, dry_run=True)
    except (ApiError, Unreachable) as error:
        show_failure(error)
        return {}
    changes = [
        change
        for job in plan["changed"]
        for row in job["differences"]
        for change in _changes(job["job"], row["field"], row["before"], row["after"])
    ]
    if changes:  # a changed secret is not listed
        columns: list[Column[_Change]] = [
            Column("Job", lambda change: lines(change[0], change[1])),
            Column("Before", lambda change: change[2], style="wrapped"),
            Column("After", lambda change: change[3], style="wrapped"),
        ]
        table(
            console,
            changes,
            columns,
            key="bulk_preview",
            noun="change",
            identify=lambda change: (f"{change[0]} {change[1]}", change[0]),
            filters=request,
            page_size=PREVIEW_ROWS,
        )
    by_reason: dict[str, list[str]] = {}
    for skipped in plan["skipped"]:
        by_reason.setdefault(skipped["reason"], []).append(skipped["job"])
    for reason, jobs in list(by_reason.items())[:SKIPPED_MAX]:
        subject = jobs[0] if len(jobs) == 1 else counted(len(jobs), "job")
        st.caption(f"{plain(subject)} will be skipped: {plain(reason)}")
    return {job["job_id"]: job["version"] - 1 for job in plan["changed"]}


def _changes(job: str, path: str, before: Any, after: Any) -> Iterator[_Change]:
    """Yield the innermost fields in which two values differ."""
    if isinstance(before, dict) and isinstance(after, dict):
        for name in before | after:
            yield from _changes(job, f"{path}.{name}", before.get(name), after.get(name))
    elif before != after:
        yield job, path, _text(before), _text(after)


def _text(value: Any) -> str:
    return value if isinstance(value, str) else "" if value is None else json.dumps(value)
