"""Form for a new backup, and the command that restores one."""

from __future__ import annotations

import shlex
from collections.abc import Mapping
from itertools import chain
from typing import Any, Final

import streamlit as st

from app.console.widgets.format import manual_link
from app.console.widgets.resource_form import Fields, ResourceForm
from pages.backups.location_fields import location_fields
from pages.backups.recovery_key import create_recovery_key

NIGHTLY, INTERVAL = "Every night", "At an interval"
SCHEDULES: Final[dict[str, Fields]] = {
    NIGHTLY: {
        "daily_at": {"x-label": "Time of day", "default": "02:00"},
        "timezone": {"x-label": "Time zone"},
    },
    INTERVAL: {"every": {"x-label": "Interval"}},
}


def backup_form(form: ResourceForm) -> None:
    if not location_fields(form, default_name="backup"):
        return
    schedule = st.pills(
        "Full snapshot",
        [*SCHEDULES],
        default=NIGHTLY,
        required=True,
        key=f"{form.draft.identity}_schedule",
        persist_state="session",
        on_change=form.draft.errors.clear,
    )
    form.show(SCHEDULES[schedule], required=SCHEDULES[schedule])
    form.show({"keep": {"x-label": "Retention"}})
    st.caption("Between full snapshots, changes are copied every minute.")
    form.show_remaining(without=["connection", *chain(*SCHEDULES.values())])
    if form.submit_button():
        backup = form.save(form.values())
        create_recovery_key(form.console, backup["name"])
        form.close(backup)


def restore_command(backup: Mapping[str, Any]) -> None:
    """Show the shell command that restores the latest state of a backup."""
    source = f"s3://{backup['place']}" if backup.get("connection") else backup["place"]
    arguments = [source, "--data-dir", "/var/lib/chronos"]
    st.caption("To restore the latest state, run this command. Add `--at TIME` for an earlier one.")
    st.code(f"chronos restore {shlex.join(arguments)}", language=None, wrap_lines=True)
    st.caption(
        "It asks for the recovery key, and restores jobs, history, results, code and secrets. "
        + manual_link("operations/backup-and-restore#restore", "How to restore")
    )
