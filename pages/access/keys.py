"""Access page section for creating, rotating and deleting API keys."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from operator import itemgetter
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.console.session import Console
from app.console.table import Column, Link, table, text, when
from app.console.widgets.button_keys import resource_key
from app.console.widgets.format import plain
from app.console.widgets.groups import group_choice
from app.console.widgets.layout import confirm_button, empty_state, section
from engine.core.clock import SystemClock, rfc3339
from engine.core.durations import parse_duration
from engine.core.english import counted
from pages.access.roles import TEAM_ROLES, role_choice

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

CHOSEN: Final = "key"
LIFETIMES: Final = ("90d", "30d", "365d", "forever")
OVERLAPS: Final = ("24h", "7d", "0s")
NAMESPACE_HELP: Final = "The key works only in this namespace. Leave this empty for all."
_SECRET: Final = "_key_secret"  # a session state key


def keys(console: Console, *, is_admin: bool, has_roles: bool) -> None:
    """Show the API keys that the user may see, and the form that creates a new one."""
    keys_by_name = {
        key["name"]: key for key in console.client.keys.list() if _applies(key, console.namespace)
    }
    left, right = st.columns([3, 2], gap="large")
    with right:
        _form(console, is_admin=is_admin, has_roles=has_roles)
    with left:
        if not keys_by_name:
            hint = (
                "An API key gives a program the permissions of the key's roles. It can be "
                "set to expire."
            )
            empty_state("No API keys yet", hint, key="keys")
            return
        _table(console, keys_by_name)
        chosen = keys_by_name.get(st.query_params.get(CHOSEN, ""))
        if chosen:
            _key_details(console, chosen)


def _applies(key: types.Key, namespace: str) -> bool:
    return not namespace or not key["namespaces"] or namespace in key["namespaces"]


def _table(console: Console, keys_by_name: dict[str, types.Key]) -> None:
    with section("API keys", counted(len(keys_by_name), "key"), key="keys_kept"):
        columns: list[Column[types.Key]] = [
            Column(
                "Name",
                lambda row: text(row["name"], Link("", {CHOSEN: row["name"]})),
                order=itemgetter("name"),
            ),
            Column("Access", _describe_access, style="prose"),
            Column(
                "Last used",
                lambda row: when(row["last_used_at"], console.zone),
                order=itemgetter("last_used_at"),
            ),
            Column(
                "Expires",
                lambda row: when(row["expires_at"], console.zone),
                order=itemgetter("expires_at"),
            ),
        ]
        table(
            console,
            [*keys_by_name.values()],
            columns,
            key="keys_table",
            noun="key",
            identify=itemgetter("name", "name"),
            current=st.query_params.get(CHOSEN, ""),
        )


def _describe_access(key: types.Key) -> str:
    if not key["enabled"]:
        return "no access: the key is locked"
    roles = ", ".join(key["roles"]) or ("all roles" if key["owner"] else "no roles")
    scope = f" in {', '.join(key['namespaces'])}" if key["namespaces"] else ""
    return f"{roles}{scope}" + (
        f", limited to the permissions of {key['owner']}" if key["owner"] else ""
    )


def _form(console: Console, *, is_admin: bool, has_roles: bool) -> None:
    with section("New API key", key="key_form"):
        name = st.text_input("Name", key="key_name", placeholder="ci").strip()
        if console.namespace:
            st.session_state.setdefault("key_place", console.namespace)
        namespace = group_choice(console, "Namespace", key="key_place", help=NAMESPACE_HELP)
        role = role_choice(console, "Role", "viewer", key="key_role") if is_admin else ""
        # A team's member can create a key for the team, but only with one of a team's roles.
        if has_roles and not is_admin:
            hint = "With a role and your namespace, the key belongs to the team instead of you."
            roles = (*TEAM_ROLES, "worker")
            role = st.selectbox("Role", roles, None, key="key_role", help=hint) or ""
        lasts = st.selectbox("Lifetime", LIFETIMES, key="key_lasts")
        if not (is_admin or (role and namespace)):
            st.caption("This key belongs to you, and never has more permissions than you do.")
        if st.button(
            "Create key", type="secondary" if is_admin else "primary", icon=":material/key:"
        ):
            document: types.KeyRequest = {"name": name}
            if namespace:
                document["namespaces"] = [namespace]
            if role:
                document["roles"] = [role]
            # The last choice is a key that never expires.
            if lasts != LIFETIMES[-1]:
                ends = SystemClock().now_us() + parse_duration(lasts)
                document["expires_at"] = rfc3339(ends // 1_000_000 * 1_000_000)
            _issue_secret(console, f"key_{name}", partial(console.client.keys.create, document))
        if new_secret := st.session_state.get(_SECRET):
            st.markdown(
                f"The secret of **{plain(new_secret[0])}**. Copy it now, because it is shown only "
                "once:"
            )
            st.code(new_secret[1], language=None)
            if st.button("Hide secret"):
                del st.session_state[_SECRET]
                st.rerun()


def _key_details(console: Console, key: types.Key) -> None:
    name = key["name"]
    with section(plain(name), plain(key["description"]), key="key_chosen"):
        row = st.container(horizontal=True, vertical_alignment="bottom")
        overlap = row.selectbox(
            "Old secret remains valid for", OVERLAPS, key="key_overlap", width=220
        )
        with row:
            if st.button("Rotate", icon=":material/sync:", key=resource_key("rotate", key)):
                rotate = partial(console.client.keys.rotate, name, overlap=overlap)
                _issue_secret(console, f"rotate_{name}_{key['version']}", rotate)
            effect = f"The key **{plain(name)}** stops working immediately."
            delete = partial(_delete, console, name)
            confirm_button(
                "Delete", resource_key("delete", key), effect, delete, ":material/delete:"
            )


def _delete(console: Console, name: str) -> None:
    delete = partial(console.client.keys.delete, name)
    if console.carry_out(f"delete_key_{name}", lambda key: delete(idempotency_key=key), "Deleted"):
        st.rerun()


def _issue_secret(console: Console, intent: str, make: Callable[..., types.KeySecret]) -> None:
    created = console.carry_out(intent, lambda key: make(idempotency_key=key))
    if created is not None:
        st.session_state[_SECRET] = created["name"], created["secret"]
        st.rerun()
