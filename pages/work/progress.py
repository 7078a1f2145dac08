"""The running and recent repairs, including backfills and redrives."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

import streamlit as st

from app.console.session import Console
from app.console.table import (
    Action,
    Cell,
    Column,
    Item,
    Link,
    Result,
    confirm_each,
    name_items,
    table,
    text,
    when,
)
from app.console.widgets.format import plain
from engine.core.english import counted
from pages.work.columns import Row, state_badge, work_table

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


class _Entry(NamedTuple):
    kind: str
    title: str
    progress: str
    document: types.RepairSummary | types.Backfill | types.Redrive


def repair_progress(console: Console) -> None:
    """List the repairs, running ones first, and the items of the one that the URL names."""
    entries = sorted(
        _entries(console),
        key=lambda row: (row.document["state"] == "running", row.document["started_at"] or ""),
        reverse=True,
    )
    if not entries:
        return
    columns: list[Column[_Entry]] = [
        Column("Work", _title),
        Column("State", lambda row: state_badge(row.document["state"])),
        Column("Progress", lambda row: row.progress),
        Column("Started", lambda row: when(row.document["started_at"], console.zone)),
        Column("By", lambda row: row.document["by"], is_minor=True),
        Column("Note", lambda row: row.document["note"], style="prose", is_minor=True),
    ]
    cancel: Action[_Entry] = Action(
        "Cancel", partial(_cancel, console), applies=lambda row: row.document["state"] == "running"
    )
    chosen = st.query_params.get("work_repair", "")
    st.markdown("**Repairs**")
    table(
        console,
        entries,
        columns,
        key="repairs",
        noun="repair",
        identify=lambda row: Item(row.document["id"], row.title, seen=row.kind),
        actions=[cancel] if any(map(console.may, ("execution:replay", "backfill:create"))) else [],
        current=chosen,
        page_size=5,
    )
    if chosen:
        items = console.client.repairs.read(chosen)["items"]
        state: Column[Row] = Column("State", lambda item: state_badge(item["state"]))
        st.markdown(f"**Repair** :gray[{plain(chosen)}]")
        work_table(console, items, state, key="repair_items", filters=chosen, page_size=20)


def _entries(console: Console) -> Iterator[_Entry]:
    client, namespace = console.client, console.namespace
    # An empty namespace stands for all of them.
    for repair in client.repairs.list()["repairs"]:
        if namespace in ("", *(job.partition("/")[0] for job in repair["jobs"])):
            first, *others = repair["jobs"] or ["(deleted job)"]
            title = f"{first} and {counted(len(others), 'more job')}" if others else first
            counts = ", ".join(f"{count:,} {state}" for state, count in repair["counts"].items())
            yield _Entry("repair", title, counts, repair)
    for backfill in client.backfills.list()["backfills"] if console.may("job:read") else ():
        if namespace in ("", backfill["job_name"].partition("/")[0]):
            failed = f"{backfill['failed']:,} failed" if backfill["failed"] else ""
            progress = ", ".join(filter(None, (_started(backfill), failed, backfill["reason"])))
            yield _Entry("backfill", backfill["job_name"] or "(deleted job)", progress, backfill)
    for redrive in client.redrives.list()["redrives"]:
        if namespace in ("", *redrive["namespaces"]):
            title = counted(redrive["total"], "failed run")
            yield _Entry("redrive", title, _started(redrive), redrive)


def _started(document: types.Backfill | types.Redrive) -> str:
    return f"{document['begun']:,} of {document['total']:,} started"


def _title(row: _Entry) -> Cell:
    if row.kind == "repair":
        return text(row.title, Link("", {"work_repair": row.document["id"]}))
    return row.title


def _cancel(console: Console, items: list[Item]) -> Result | None:
    kinds = {item.id: item.seen for item in items}
    requests: dict[str, Callable[..., object]] = {
        "repair": console.client.repairs.cancel,
        "backfill": console.client.backfills.cancel,
        "redrive": console.client.redrives.cancel,
    }

    def cancel(identity: str, idempotency_key: str) -> None:
        requests[kinds[identity]](identity, idempotency_key=idempotency_key)

    name_items(items, "repair")
    st.caption("No more runs are started. Those in progress continue.")
    return confirm_each(console, items, cancel, noun="repair", verb="Cancel", past="cancelled")
