"""Access page section for jobs and resources that act with their owner's permissions."""

from __future__ import annotations

from functools import partial
from operator import itemgetter
from typing import TYPE_CHECKING

import streamlit as st

from app.console.session import Console
from app.console.table import Column, Link, badge, table, text
from app.console.widgets.button_keys import subject_key
from app.console.widgets.layout import empty_state, section
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def owners(console: Console) -> None:
    """Show the owned resources, suspended ones first, and the form that transfers them."""
    entries = console.client.owners.list_owned_resources()["resources"]
    # Resources are named kind/namespace/name.
    entries = [
        entry for entry in entries if console.namespace in ("", *entry["resource"].split("/")[1:2])
    ]
    if not entries:
        hint = (
            "Workflows, triggers and subscriptions that reach into another namespace act with the "
            "permissions of their owner. They are listed here."
        )
        empty_state("No resource has an owner", hint, key="owners")
        return
    entries.sort(key=lambda entry: not entry["suspended_reason"])
    with section("Owners", counted(len(entries), "resource"), key="owners_list"):
        columns: list[Column[types.OwnedResource]] = [
            Column(
                "Resource",
                lambda row: text(row["resource"], _job_link(row["resource"])),
                order=itemgetter("resource"),
            ),
            Column("Owner", itemgetter("owner"), order=itemgetter("owner")),
            Column(
                "State",
                lambda row: (
                    badge("suspended", "red")
                    if row["suspended_reason"]
                    else badge("active", "green")
                ),
            ),
            Column(
                "Permissions",
                lambda row: ", ".join(row["permissions"]),
                style="prose",
                is_minor=True,
            ),
        ]
        table(
            console,
            entries,
            columns,
            key="owners",
            noun="resource",
            identify=itemgetter("resource", "resource"),
        )
    _transfer_form(console, entries)


def _job_link(resource: str) -> Link | None:
    """Return the link to a job or workflow, or None for another kind of resource."""
    kind, _, name = resource.partition("/")
    return Link("job", {"id": name}) if kind == "job" else None


def _transfer_form(console: Console, entries: list[types.OwnedResource]) -> None:
    with section("Transfer ownership", key="owners_transfer"):
        names = st.multiselect(
            "Resources", [entry["resource"] for entry in entries], key="owners_selected"
        )
        owner = st.text_input(
            "New owner", key="owners_to", placeholder="a user, key:NAME or client:NAME"
        ).strip()
        if st.button(
            "Transfer resources",
            type="primary",
            disabled=not (names and owner),
            key=subject_key("transfer", [(entry["resource"], entry["owner"]) for entry in entries]),
        ):
            transfer = partial(
                console.client.owners.transfer_ownership, {"to": owner, "resources": names}
            )
            intent = f"transfer_{owner}_{','.join(names)}"
            if console.carry_out(intent, lambda key: transfer(idempotency_key=key), "Transferred"):
                st.rerun()
