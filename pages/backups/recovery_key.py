"""Creates the recovery key of a backup, and shows it once."""

from __future__ import annotations

from typing import Final

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import plain

_NEW_KEYS: Final = "new_recovery_keys"


def create_recovery_key(console: Console, name: str, *, replace: bool = False) -> bool:
    """Create a key, which the backup's card then shows. Return whether that succeeded."""
    backups = console.client.backups
    created = console.attempt(lambda: backups.create_recovery_key(name, replace=replace))
    if created:
        st.session_state.setdefault(_NEW_KEYS, {})[name] = created["recovery_key"]
    return created is not None


def recovery_key_notice(console: Console, name: str, *, has_key: bool) -> None:
    """Show a backup's new key until the user has stored it, or offer to create the first."""
    new_keys = st.session_state.get(_NEW_KEYS, {})
    if name in new_keys:
        with st.container(border=True):
            st.markdown(
                f"**This is the recovery key of {plain(name)}.** A restore needs it for secrets "
                "and passwords. Store it away from the cluster, because it is shown only once:"
            )
            st.code(new_keys[name], language=None, wrap_lines=True)
            if st.button("Hide key", key=f"hide_recovery_key_{name}"):
                del new_keys[name]
                st.rerun()
    elif not has_key:
        st.warning(
            "This backup cannot restore secrets and passwords until it has a recovery key.",
            icon=":material/key:",
        )
        is_clicked = st.button("Create recovery key", type="primary", key=f"recovery_key_{name}")
        if is_clicked and create_recovery_key(console, name):
            st.rerun()


def replace_key_button(console: Console, name: str) -> None:
    with st.popover("Replace recovery key", icon=":material/key:"):
        st.markdown("Do this if the key is lost or has leaked. Later restores need the new one.")
        is_clicked = st.button("Create new key", key=f"replace_recovery_key_{name}")
        if is_clicked and create_recovery_key(console, name, replace=True):
            st.rerun()
