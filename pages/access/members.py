"""Access page section that lists users with their roles, and locks or removes them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from functools import partial
from operator import itemgetter
from typing import TYPE_CHECKING

import streamlit as st

from app.console.session import Console
from app.console.table import Column, Link, table, text
from app.console.widgets.button_keys import resource_key
from app.console.widgets.format import plain
from app.console.widgets.layout import confirm_button, empty_state, section
from engine.core.english import counted
from pages.access.access_form import PASSWORDS_NEED_LOGINS, set_new_password
from pages.access.roles import TEAM_ROLES

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def members(console: Console, *, is_admin: bool) -> None:
    """Show the users, the selected user's details and the teams.

    A namespace's administrator sees only the members of its teams, and not their accounts.
    """
    users = {user["name"]: user for user in console.client.users.list()} if is_admin else {}
    teams = console.client.teams.list()
    access = _roles_by_user(users, teams, console.namespace)
    if access:
        _table(console, users, access, is_admin=is_admin)
    elif is_admin:
        hint = "Choose **Give access** to add a user and select what they may do."
        empty_state("No users yet", hint, key="users")
    chosen = st.query_params.get("id") or st.query_params.get("person")
    if chosen in access:
        _user_details(console, chosen, users.get(chosen), teams, is_admin=is_admin)
    if listed := [team for team in teams if console.namespace in ("", *team["namespaces"])]:
        _teams(console, listed)
    if not is_admin:
        _member_form(console, {team["name"]: team for team in listed})


def _member_form(console: Console, teams: dict[str, types.Team]) -> None:
    if not teams:
        hint = "Ask an administrator of the cluster to create a team that has only your namespace."
        empty_state("No team yet", hint, key="no_team")
        return
    with section("Add a member", "or change a member's role", key="member_form"):
        row = st.container(horizontal=True, vertical_alignment="bottom")
        name = row.text_input("User name", key="member_name", placeholder="ann").strip()
        team = row.selectbox("Team", [*teams], key="member_team")
        role = row.selectbox("Role", TEAM_ROLES, key="member_role", accept_new_options=True)
        st.caption(
            "To log in, they need single sign-on or an account from a cluster administrator."
        )
        if row.button(
            "Save member", type="primary", disabled=not name, key=resource_key("join", teams[team])
        ):
            join = partial(console.client.teams.patch, team, {"members": {name: role}})
            _apply_change(console, f"join_{name}_{team}_{role}", join, "Member saved")


def _roles_by_user(
    users: dict[str, types.User], teams: list[types.Team], namespace: str
) -> dict[str, list[str]]:
    """Return each user's roles and where they apply. With a namespace, only those that apply."""
    roles: dict[str, list[str]] = defaultdict(list)
    for name, user in users.items():
        if not namespace or (user["roles"] and namespace in (user["namespaces"] or [namespace])):
            roles[name] += [f"{role} in {_scope_of(user)}" for role in user["roles"]]
    for team in teams:
        if team["namespaces"] and namespace in ("", *team["namespaces"]):
            for name, role in team["members"].items():
                roles[name].append(f"{role} in {', '.join(team['namespaces'])}")
    return dict(sorted(roles.items()))


def _scope_of(user: types.User) -> str:
    return ", ".join(user["namespaces"]) or "all namespaces"


def _table(
    console: Console, users: dict[str, types.User], access: dict[str, list[str]], *, is_admin: bool
) -> None:
    with section("Users", counted(len(access), "user"), key="everybody"):
        columns: list[Column[str]] = [
            Column("Name", lambda name: text(name, Link("", {"id": name})), order=str),
            Column("Roles", lambda name: " · ".join(access[name]) or "no access", style="prose"),
            Column("Login", lambda name: _login_method(users.get(name)), is_minor=True),
        ]
        table(
            console,
            [*access],
            columns if is_admin else columns[:-1],
            key="people_table",
            noun="user",
            identify=lambda name: (name, name),
            current=st.query_params.get("id", ""),
        )


def _teams(console: Console, teams: list[types.Team]) -> None:
    with section("Teams", "users who share namespaces", key="teams"):
        columns: list[Column[types.Team]] = [
            Column(
                "Name",
                lambda row: text(row["name"], Link("resources", {"id": f"team//{row['name']}"})),
                order=itemgetter("name"),
            ),
            Column("Namespaces", lambda row: ", ".join(row["namespaces"])),
            Column("Members", lambda row: ", ".join(sorted(row["members"])), style="prose"),
            Column(
                "Single sign-on groups", lambda row: ", ".join(sorted(row["groups"])), is_minor=True
            ),
        ]
        table(
            console,
            teams,
            columns,
            key="teams_table",
            noun="team",
            identify=itemgetter("name", "name"),
        )


def _login_method(user: types.User | None) -> str:
    if user is not None and not user["enabled"]:
        return "locked"
    return "password" if user and user["has_password"] else "no password"


def _user_details(
    console: Console, name: str, user: types.User | None, teams: list[types.Team], *, is_admin: bool
) -> None:
    with section(plain(name), plain(user["title"]) if user else "", key="person_chosen"):
        if owned := is_admin and console.client.owners.list_owned_resources(owner=name)["total"]:
            st.info(
                f"{plain(name)} owns {counted(owned, 'resource')}. To keep them running, "
                "transfer them under Owners before you revoke access."
            )
        for team in (candidate for candidate in teams if name in candidate["members"]):
            row = st.container(horizontal=True, vertical_alignment="center")
            namespaces = ", ".join(team["namespaces"])
            row.markdown(f"{plain(team['members'][name])} in {plain(namespaces)}", width="stretch")
            if row.button("Revoke access", key=resource_key(f"leave_{name}", team)):
                leave = partial(console.client.teams.patch, team["name"], {"members": {name: None}})
                _apply_change(console, f"leave_{name}_{team['name']}", leave, "Access revoked")
        # A team can list a member who has no user on this cluster, so there is no account to
        # manage.
        if user is None:
            return
        if user["roles"]:
            row = st.container(horizontal=True, vertical_alignment="center")
            row.markdown(plain(f"{', '.join(user['roles'])} in {_scope_of(user)}"), width="stretch")
            if row.button("Revoke access", key=resource_key("revoke", user)):
                revoke = partial(console.client.users.patch, name, {"roles": []})
                _apply_change(console, f"revoke_{name}_{user['version']}", revoke, "Access revoked")
        with st.container(horizontal=True):
            label = "Lock" if user["enabled"] else "Unlock"
            if st.button(
                label,
                icon=":material/lock:",
                key=resource_key("lock", user),
                help="Locking a user immediately ends their sessions and disables their API keys",
            ):
                switch = partial(console.client.users.patch, name, {"enabled": not user["enabled"]})
                _apply_change(console, f"lock_{name}_{user['version']}", switch, f"{label}ed")
            if st.button(
                "Reset password",
                icon=":material/password:",
                key=resource_key("reset", user),
                disabled=not console.person,
                help=None if console.person else PASSWORDS_NEED_LOGINS,
            ):
                password = console.attempt(partial(set_new_password, console.client, name))
                if password is not None:
                    st.rerun()
            effect = f"The user **{plain(name)}** and their API keys will be deleted."
            remove = partial(_remove, console, name, teams)
            confirm_button(
                "Delete", resource_key("delete", user), effect, remove, ":material/delete:"
            )


def _remove(console: Console, name: str, teams: list[types.Team]) -> None:
    """Remove a user from their teams, and then delete the user.

    Otherwise a later user with the same name would inherit the memberships.
    """

    def remove(key: str) -> bool:
        for team in teams:
            if name in team["members"]:
                console.client.teams.patch(team["name"], {"members": {name: None}})
        console.client.users.delete(name, idempotency_key=key)
        return True

    if console.carry_out(f"delete_{name}", remove, "Deleted"):
        st.rerun()


def _apply_change(
    console: Console, intent: str, change: Callable[..., object], message: str
) -> None:
    console.submit(intent, lambda key: change(idempotency_key=key), message)
