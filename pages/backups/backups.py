"""Console page for backups: the period that each can restore, and the command to do so."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.page import Page, Tab
from app.console.panel import panel, parts
from app.console.session import Console
from app.console.widgets.format import clock, plain, status_badge
from app.console.widgets.layout import empty_state, header, section
from app.console.widgets.resource_form import edit_link, is_form_open, status_actions
from pages.backups.backup_form import backup_form, restore_command
from pages.backups.location_error import location_error
from pages.backups.location_fields import same_disk_warning
from pages.backups.recovery_key import recovery_key_notice, replace_key_button

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Backups", ":material/backup:", 4, "Settings", tabs=("backups.backups", "cold_storage.depots")
)
TAB = Tab(
    "Backups",
    needs="admin:cluster",
    keywords="restore recovery disaster snapshot nightly copy s3 bucket point in time",
    kinds=("backup",),
)
BADGES: Final = {
    "kept": status_badge("up to date", "green"),
    "new": status_badge("first backup in progress", "blue"),
    "failing": status_badge("failing", "red"),
    "off": status_badge("disabled", "gray"),
}


def render(console: Console) -> None:
    with header("Backups", console.times):
        status_actions(console, "backup", "backup", backup_form)
    backups = console.client.backups.list_states()["backups"]
    if not backups:
        empty_state(
            "No backup yet",
            "The cluster can back itself up to a bucket or a folder, and be restored "
            "to any point in time.",
            key="backups",
        )
        return
    specs = {spec["name"]: spec for spec in console.client.backups.list()}
    on_data_disk = console.client.backups.list_folders()["on_data_disk"]
    if latest := max(filter(None, (status["through"] for status in backups)), default=None):
        sentence = f"The cluster is backed up through {clock(latest, console.zone)}."
    else:
        sentence = "There is no backup to restore yet."
    panel(parts.answer(sentence), key="latest_backup")
    for status in backups:
        if spec := specs.get(status["backup"]):  # unless it was deleted a moment ago
            _backup_card(console, status, spec, on_data_disk)
    if new := [status["backup"] for status in backups if status["state"] == "new"]:
        _await_first_backups(console, new)


def _backup_card(
    console: Console, status: types.BackupStatus, spec: types.Backup, on_data_disk: list[str]
) -> None:
    name = status["backup"]
    title = f"{plain(name)} &nbsp; {BADGES[status['state']]}"
    with section(title, plain(_describe_schedule(spec)), key=f"backup_{name}"):
        location_error(console, name, status["error"], console.client.backups.take_over)
        recovery_key_notice(console, name, has_key=status["has_recovery_key"])
        if status["since"]:
            start = "Before this error, you could" if status["error"] else "You can"
            st.markdown(
                f"{start} restore any time from **{clock(status['since'], console.zone)}** to "
                f"**{clock(status['through'], console.zone)}**. The backup takes "
                f"{max(0.1, status['size_bytes'] / 1e6):,.1f} MB, and passed a test restore at "
                f"{clock(status['checked_at'], console.zone)}."
            )
        same_disk_warning(spec["place"], on_data_disk)
        restore_command(spec)
        with st.container(horizontal=True, vertical_alignment="center"):
            if st.button("Back up now", icon=":material/backup:", key=f"backup_now_{name}"):
                console.submit(
                    f"backup_{name}",
                    lambda key: console.client.backups.run(name, idempotency_key=key),
                    "A full snapshot is being taken and verified",
                )
            if status["has_recovery_key"]:
                replace_key_button(console, name)
            edit_link(console, "backup", name)


def _describe_schedule(spec: types.Backup) -> str:
    daily_at = spec.get("daily_at")
    when = f"daily at {daily_at} ({spec['timezone']})" if daily_at else f"every {spec['every']}"
    return f"full snapshot {when} · retained for {spec['keep']}"


@st.fragment(run_every="2s", key="first_backup")
def _await_first_backups(console: Console, names: list[str]) -> None:
    """Redraw the page once a new backup has succeeded or failed."""
    with suppress(ApiError, Unreachable):
        states = [console.client.backups.status(name)["state"] for name in names]
        if set(states) != {"new"} and not is_form_open():
            st.rerun()
