"""Console page for backups: the period that each can restore, and the command to do so."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.page import Page
from app.console.session import Console
from app.console.widgets.format import clock, plain
from app.console.widgets.layout import card, empty_state, header
from app.console.widgets.resource_form import edit_link, status_actions
from app.console.widgets.states import select_status
from pages.backups.backup_form import backup_form, restore_command

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Backups",
    ":material/backup:",
    1,
    "Cluster",
    needs="admin:cluster",
    keywords="restore recovery disaster snapshot copy s3 bucket point in time",
    kinds=("backup",),
)
STATES: Final = {"kept": "green", "new": "blue", "failing": "red", "off": "gray"}


def render(console: Console) -> None:
    with header("Backups", f"online backups of the cluster · {console.times}"):
        status_actions(console, "backup", "backup", backup_form)
    backups = console.client.backups.list_states()["backups"]
    if not backups:
        empty_state(
            "No backup yet",
            "The cluster can back itself up to a bucket or a directory, and be restored "
            "to any point in time.",
            key="backups",
        )
        return
    columns = {
        "from": [clock(backup["since"], console.zone) for backup in backups],
        "to": [clock(backup["through"], console.zone) for backup in backups],
        "compared": [clock(backup["checked_at"], console.zone) for backup in backups],
        "size": [f"{backup['size_bytes'] / 1e6:,.1f} MB" for backup in backups],
    }
    about = "backups with the period that each covers"
    _backup_details(console, select_status("backup", backups, columns, STATES, about))


def _backup_details(console: Console, backup: types.BackupStatus) -> None:
    name = backup["backup"]
    with card(plain(name), "", key="backup"):
        if backup["fault"]:
            st.markdown(f":red[{plain(backup['fault'])}]")
        if backup["since"]:
            st.caption(
                "To restore the cluster to any point in this period, run this on a new machine:"
            )
            restore_command(console.client.backups.read(name), backup["through"])
        elif backup["state"] == "new":
            _await_first_backup(console, name)
        if st.button("Back up now", icon=":material/backup:", key="backup_now"):
            done = console.carry_out(
                f"backup_{name}",
                lambda key: console.client.backups.run(name, idempotency_key=key),
                "The state is being backed up and verified",
            )
            if done is not None:
                st.rerun()
        edit_link(console, "backup", name)


@st.fragment(run_every="2s", key="first_backup")
def _await_first_backup(console: Console, name: str) -> None:
    """Redraw the page once a new backup has succeeded or failed."""
    st.caption("The first backup is in progress.")
    with suppress(ApiError, Unreachable):
        if console.client.backups.status(name)["state"] != "new":
            st.rerun()
