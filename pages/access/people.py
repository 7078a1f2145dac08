"""Console page for users, roles, API keys and the owners of resources."""

from __future__ import annotations

from typing import Final

import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.widgets.format import manual_link
from app.console.widgets.layout import header, view_tabs
from app.console.widgets.resource_form import new_resource_button
from engine.model.permission import NAMESPACE_ADMIN
from pages.access.access_form import access_form, show_new_password
from pages.access.keys import keys
from pages.access.members import members
from pages.access.owners import owners
from pages.access.roles import roles

PAGE = Page(
    "Access",
    ":material/group:",
    0,
    "Settings",
    keywords="users teams roles permissions access accounts passwords api keys who can owners "
    "people invite give grant",
)
PEOPLE: Final = "People"
ROLES: Final = "Roles"
KEYS: Final = "Keys"
OWNERS: Final = "Owners"
LOGINS_OFF: Final = (
    "**Logins are off,** so everyone who can open this console is an administrator, and the access "
    "that you give here has no effect yet. To turn logins on, restart the node with "
    "`CHRONOS_AUTH__TYPE=api_key`, and log in as `admin` with the password in the file "
    "`admin-password` in its data directory. "
    + manual_link("security/users-and-roles#log-in-for-the-first-time")
)


def render(console: Console) -> None:
    is_admin = console.client.auth.can_i(permission="admin:users")["allowed"]
    manages_people = is_admin or NAMESPACE_ADMIN in console.client.auth.whoami()["permissions"]
    with header("Access", "" if manages_people else "API keys for your programs"):
        if is_admin:
            new_resource_button(console, "user", "Give access", access_form, is_primary=True)
    if not manages_people:
        _show_view(console, KEYS, is_admin=False, manages_people=False)
        return
    views = [PEOPLE, ROLES, KEYS, OWNERS] if is_admin else [PEOPLE, KEYS]
    view, tab = view_tabs(views, key="people_view")
    with tab:
        _show_view(console, view, is_admin=is_admin, manages_people=True)


def _show_view(console: Console, view: str, *, is_admin: bool, manages_people: bool) -> None:
    if not console.person:
        st.warning(LOGINS_OFF, icon=":material/lock_open:")
    show_new_password()
    if view == PEOPLE:
        members(console, is_admin=is_admin)
    elif view == ROLES:
        roles(console)
    elif view == OWNERS:
        owners(console)
    else:
        keys(console, is_admin=is_admin, has_roles=manages_people)
