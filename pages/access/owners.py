"""Access page section for jobs and resources that act with their owner's permissions."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

import pandas as pd
import streamlit as st

from app.console.session import Console
from app.console.widgets.layout import card, empty_state
from app.console.widgets.rows import link_column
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
        text = (
            "Workflows, triggers and subscriptions that reach into another namespace act with the "
            "permissions of their owner. They are listed here."
        )
        empty_state("No resource has an owner", text, key="owners")
        return
    entries.sort(key=lambda entry: not entry["suspended_reason"])
    with card("Owners", counted(len(entries), "resource"), key="owners_list"):
        jobs = [_job_name(entry["resource"]) for entry in entries]
        table = pd.DataFrame(
            {
                "resource": entry["resource"],
                "owner": entry["owner"] or "none",
                "state": "suspended" if entry["suspended_reason"] else "active",
                "permissions": ", ".join(entry["permissions"]),
            }
            for entry in entries
        )
        st.dataframe(
            table,
            hide_index=True,
            alt="Resources, their owners and their permissions",
            column_config={"resource": link_column(console, "job", jobs, key="owners")},
        )
    _transfer_form(console, entries)


def _job_name(resource: str) -> str:
    """Return a job's or workflow's namespace/name, or "" for another kind of resource."""
    kind, _, name = resource.partition("/")
    return name if kind == "job" else ""


def _transfer_form(console: Console, entries: list[types.OwnedResource]) -> None:
    with card("Transfer ownership", key="owners_transfer"):
        names = st.multiselect(
            "Resources", [entry["resource"] for entry in entries], key="owners_selected"
        )
        owner = st.text_input(
            "New owner", key="owners_to", placeholder="a user, key:NAME or client:NAME"
        ).strip()
        if st.button("Transfer resources", type="primary", disabled=not (names and owner)):
            transfer = partial(
                console.client.owners.transfer_ownership, {"to": owner, "resources": names}
            )
            intent = f"transfer_{owner}_{','.join(names)}"
            if console.carry_out(intent, lambda key: transfer(idempotency_key=key), "Transferred"):
                st.rerun()
