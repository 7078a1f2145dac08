"""Console page for backups: the period that each can restore, and the command to do so."""

from __future__ import annotations

import shlex
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.widgets.format import clock, plain
from app.console.widgets.layout import card, empty_state, header
from app.console.widgets.states import select_status, status_actions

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
        status_actions(console, "backup", "Backups")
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
            st.code(
                _restore_command(console.client.backups.read(name), backup["through"]),
                "bash",
            )
        elif backup["state"] == "new":
            st.caption("The first backup is in progress.")
        if st.button("Back up now", icon=":material/backup:", key="backup_now"):
            done = console.carry_out(
                f"backup_{name}",
                lambda key: console.client.backups.run(name, idempotency_key=key),
                "The state is being backed up and verified",
            )
            if done is not None:
                st.rerun()


def _restore_command(backup: types.Backup, at: str | None) -> str:
    """Return the shell command that restores a backup to the time `at`."""
    source = f"s3://{backup['place']}" if backup.get("connection") else backup["place"]
    return f"chronos restore {shlex.quote(source)} --at {at} --data-dir /var/lib/chronos"
