"""Console tab for cold storage: which days of old attempts are in a bucket or directory."""

from __future__ import annotations

from operator import itemgetter
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.console.page import Tab
from app.console.session import Console
from app.console.table import Column
from app.console.widgets.format import plain
from app.console.widgets.layout import empty_state, header, section
from app.console.widgets.resource_form import ResourceForm, edit_link, status_actions
from app.console.widgets.states import select_status
from pages.backups.location_error import location_error
from pages.backups.location_fields import location_fields

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

TAB = Tab(
    "Cold storage",
    needs="admin:cluster",
    keywords="depots old history archive parquet s3 bucket storage disk retention lake",
    kinds=("depot",),
)
STATES: Final = {"kept": "green", "empty": "blue", "failing": "red", "off": "gray"}
LABELS: Final = {"kept": "working", "off": "disabled"}


def render(console: Console) -> None:
    with header("Backups", "old run history, moved off the nodes' disks · days are in UTC"):
        status_actions(console, "depot", "storage location", _new_location)
    depots = console.client.depots.list_states()["depots"]
    if not depots:
        empty_state(
            "No cold storage yet",
            "Old attempts, logs and results can move from the nodes to a bucket or a folder, "
            "where you can still query them.",
            key="depots",
        )
        return
    columns: list[Column[types.DepotStatus]] = [
        Column("From", itemgetter("first_day"), order=itemgetter("first_day"), is_minor=True),
        Column("To", itemgetter("last_day"), order=itemgetter("last_day")),
        Column(
            "Attempts",
            lambda row: f"{row['attempts']:,}",
            order=itemgetter("attempts"),
            style="number",
        ),
        Column(
            "Size",
            lambda row: f"{row['size_bytes'] / 1e6:,.1f} MB",
            order=itemgetter("size_bytes"),
            style="number",
            is_minor=True,
        ),
    ]
    depot = select_status(console, "depot", depots, columns, STATES, labels=LABELS, noun="location")
    with section(plain(depot["depot"]), "", key="depot"):
        location_error(console, depot["depot"], depot["error"], console.client.depots.take_over)
        if depot["last_day"]:
            st.caption("You can query these attempts with SQL, filtering by day:")
            day = f"d = DATE '{depot['last_day']}'"
            # only displayed, for users to copy
            question = f"SELECT outcome, count(*) FROM attempts WHERE {day} GROUP BY ALL"  # noqa: S608
            st.code(question, "sql")
        else:
            st.caption("No attempts are old enough to be moved yet.")
        edit_link(console, "depot", depot["depot"])


def _new_location(form: ResourceForm) -> None:
    if not location_fields(form, default_name="archive"):
        return
    form.show({"after": {"x-label": "Move data older than"}})
    form.show_remaining(without=["connection"])
    if form.submit_button():
        form.close(form.save(form.values()))
