"""Access page section that shows what each role permits and who has a permission."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping
from typing import Any, Final

import streamlit as st

from app.console.session import Console
from app.console.table import by_column, static_table
from app.console.widgets.format import plain
from app.console.widgets.layout import section
from engine.guard.roles import BUILT_IN
from engine.model.kinds.role import permissions
from engine.model.permission import NAMESPACE_ADMIN, covers

DEFAULT_PERMISSION: Final = "job:update"
TEAM_ROLES: Final = ("viewer", "developer", "operator", NAMESPACE_ADMIN)
"""The built-in roles that a namespace's administrator may grant."""


def role_choice(console: Console, label: str, default: str, *, key: str) -> str:
    """Show a select box of all roles, and return the selected role's name."""
    names = list(all_roles(console))
    chosen: str = st.selectbox(label, names, names.index(default), key=key)
    return chosen


def roles(console: Console) -> None:
    """Show the permissions of a role, and the users and API keys that have a permission."""
    left, right = st.columns(2, gap="large")
    with left, section("Role permissions", key="role_permits"):
        by_name = all_roles(console)
        name = st.selectbox("Role", list(by_name), key="role_shown", bind="query-params")
        role = by_name[name]
        st.caption(plain(role["description"]))
        rows = [(subject, ", ".join(verbs)) for subject, verbs in _permitted_verbs(role).items()]
        values = by_column(["resource", "permitted"], rows)
        static_table(values, key="role_table", noun="resource", wrapped=["permitted"])
        if role["tags"]:
            st.caption(f"This role can change only jobs tagged {plain(', '.join(role['tags']))}.")
        if role["not_own"]:
            st.caption(
                "These permissions do not apply to what the user wrote themselves: "
                f"{plain(', '.join(role['not_own']))}."
            )
    with right, section("Users by permission", key="who_can"):
        every = sorted(permissions())
        permission = st.selectbox(
            "Permission", every, every.index(DEFAULT_PERMISSION), key="who_permission"
        )
        namespace = console.namespace or None
        holders = console.client.auth.who_can(permission=permission, namespace=namespace)
        names = [*holders["users"], *(f"{key} (API key)" for key in holders["keys"])]
        scope = f"in {plain(namespace)}" if namespace else "in the whole cluster"
        st.caption(f"These have {plain(permission)} {scope}. Single sign-on groups are not listed.")
        st.markdown(" · ".join(map(plain, names)) or "No user or API key has this permission.")


def all_roles(console: Console) -> dict[str, Mapping[str, Any]]:
    """Return the built-in and custom roles by name."""
    custom_roles = {role["name"]: role for role in console.client.roles.list()}
    return {**{name: role.model_dump() for name, role in BUILT_IN.items()}, **custom_roles}


def permits(role: Mapping[str, Any], permission: str) -> bool:
    """Return whether a role grants a permission and does not deny it."""
    is_denied = any(covers(pattern, permission) for pattern in role["denied"])
    return not is_denied and any(covers(pattern, permission) for pattern in role["permissions"])


def _permitted_verbs(role: Mapping[str, Any]) -> dict[str, list[str]]:
    """Return the verbs that a role permits for each kind of object, excluding denied ones."""
    verbs: dict[str, list[str]] = defaultdict(list)
    for permission in sorted(permissions()):
        if permits(role, permission):
            subject, _, verb = permission.partition(":")
            verbs[subject].append(verb)
    return verbs
