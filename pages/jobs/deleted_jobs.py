"""The list of deleted jobs, and the action that restores them."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from operator import itemgetter
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.console.session import Console
from app.console.table import (
    Action,
    Column,
    Item,
    Link,
    Result,
    button,
    lines,
    name_items,
    send_each,
    table,
    text,
    when,
)
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

SHOWN: Final = 1_000
RESTORE: Final = "Restore"
DELETION_EFFECT: Final = (
    "A deleted job stops running, and its open runs are cancelled. For 30 days, you can restore "
    "it as it was, with its history and its pauses."
)


def restore_jobs(console: Console, items: Sequence[Item]) -> Result | None:
    """Restore deleted jobs in the given order. One that is refused does not stop the others."""
    return send_each(console, items, console.client.jobs.restore, noun="job", past="restored")


def deleted_jobs_table(
    console: Console, search: str | None, show_answer: Callable[[str, str], None]
) -> None:
    """Show the deleted jobs whose names contain `search`, the latest deletion first."""
    listed = console.client.list_deleted_jobs(
        namespace=console.namespace or None, q=search, limit=SHOWN
    )
    jobs, total = listed["jobs"], listed["total"]
    aside = f"The latest {len(jobs):,} are listed; search for others." if total > len(jobs) else ""
    show_answer(f"{counted(total, 'deleted job')}.", aside)
    columns: list[Column[types.DeletedJob]] = [
        Column(
            "Job",
            lambda job: lines(text(job["name"], Link("job", {"id": job["id"]})), job["namespace"]),
            order=itemgetter("name"),
            style="prose",
        ),
        Column(
            "Deleted",
            lambda job: when(job["deleted_at"], console.zone),
            order=itemgetter("deleted_at"),
        ),
        Column("By", itemgetter("deleted_by"), is_minor=True),
    ]
    actions: list[Action[types.DeletedJob]] = []
    if console.may("job:create"):
        actions.append(Action(RESTORE, partial(_confirm, console)))
        columns.append(Column("Action", lambda _: button(RESTORE)))
    table(
        console,
        jobs,
        columns,
        key="deleted_jobs",
        noun="job",
        identify=lambda job: (job["id"], f"{job['namespace']}/{job['name']}"),
        actions=actions,
        filters=search,
        empty="No deleted job matches.",
    )


def _confirm(console: Console, items: list[Item]) -> Result | None:
    name_items(items, "job")
    st.caption("Each job returns with its history. If it was enabled, it runs at its next time.")
    label = f"{RESTORE} {counted(len(items), 'job')}"
    is_clicked = st.button(label, type="primary", key="table_confirm")
    return restore_jobs(console, items) if is_clicked else None
