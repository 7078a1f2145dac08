"""Form for a new backup, and the command that restores one."""

from __future__ import annotations

import shlex
from collections.abc import Mapping
from typing import Any

import streamlit as st

from app.console.widgets.format import manual_link
from app.console.widgets.resource_form import ResourceForm
from pages.backups.location_fields import location_fields


def backup_form(form: ResourceForm) -> None:
    if not location_fields(form, default_name="backup"):
        return
    form.show({"every": {"x-label": "Full snapshot every"}, "keep": {"x-label": "Retention"}})
    form.show_remaining(without=["connection"])
    backup = form.values()
    if backup.get("place"):
        st.caption("Changes are copied every minute. To restore the latest state, run:")
        restore_command(backup)
    if form.submit_button():
        form.close(form.save(backup))


def restore_command(backup: Mapping[str, Any], at: str | None = None) -> None:
    """Show the shell command that restores a backup to the time `at`, or to its latest state."""
    source = f"s3://{backup['place']}" if backup.get("connection") else backup["place"]
    arguments = [source, *(["--at", at] if at else []), "--data-dir", "/var/lib/chronos"]
    st.code(f"chronos restore {shlex.join(arguments)}", language=None, wrap_lines=True)
    st.caption(
        "Backups do not contain `secrets.key`, the file in the data directory that decrypts "
        "secrets. Keep a copy of it elsewhere. "
        + manual_link("operations/backup-and-restore#restore", "How to restore")
    )
