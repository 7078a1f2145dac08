"""Form that gives a user a role in some namespaces, and creates the user if necessary."""

from __future__ import annotations

import secrets
from collections.abc import Collection, Mapping, Sequence
from itertools import count
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.client.api import ApiClient
from app.console.saving import save_form
from app.console.widgets.button_keys import is_click_current
from app.console.widgets.format import plain
from app.console.widgets.provider import identity_provider
from app.console.widgets.references import reference_choices
from app.console.widgets.resource_form import ResourceForm
from engine.model.kinds import NAME
from pages.access.roles import all_roles, permits

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

EVERYWHERE: Final = "All namespaces"
PASSWORD_BYTES: Final = 12
_PASSWORD: Final = "_new_password"  # a session state key
PASSWORDS_NEED_LOGINS: Final = (
    "Logins are off, so users get no password yet. After you turn logins on, log in as `admin`, "
    "select the user and choose **Reset password**."
)
ROLE_SUMMARIES: Final = {
    "viewer": "Read-only access",
    "developer": "Creates, edits and runs jobs",
    "operator": "Manages jobs, their runs and their alerts",
    "namespace:admin": "Also manages secrets, members and API keys",
    "admin": "Full access",
}
"""The built-in roles that are meant for people, from the least to the most access."""
ABILITIES: Final = {
    "job:read": "see jobs",
    "execution:read": "see runs and their logs",
    "job:create": "create jobs",
    "job:update": "edit jobs",
    "job:trigger": "run jobs",
    "job:delete": "delete jobs",
    "rule:update": "change alert rules",
    "secret:use": "use secrets in jobs",
    "secret:update": "change secrets",
}
CLUSTER_ABILITIES: Final = {"admin:users": "manage users", "admin:cluster": "manage the cluster"}
"""Abilities that a role gives only if it applies in all namespaces."""


def access_form(form: ResourceForm) -> None:
    console = form.console
    users = {user["name"]: user for user in console.client.users.list()}
    teams = console.client.teams.list()
    _user_and_namespace_fields(form)
    name, namespaces = form.typed("name"), form.values()["namespaces"]
    roles = all_roles(console)
    role = _role_field(form, roles)
    user = users.get(name)
    with_password = user is None and _password_field(form)
    _preview(name, roles[role], namespaces)
    for team in filter(None, (_team_of(namespace, teams) for namespace in namespaces)):
        if (former := team["members"].get(name, role)) != role:
            st.caption(plain(f"This replaces their role {former} in {team['namespaces'][0]}."))
    form.problems += _namespace_problems(user, namespaces)
    members = [team["members"] for team in teams]
    if not is_click_current(bool(form.submit_button("Save access")), "access", [*users], members):
        return

    def write(key: str) -> None:
        client = console.client
        if user is None:
            client.users.create({"name": name}, idempotency_key=f"{key}-user")
        if with_password:
            set_new_password(client, name)
        if namespaces == [EVERYWHERE]:
            held = user["roles"] if user else []
            client.users.patch(name, {"roles": [*dict.fromkeys([*held, role])], "namespaces": []})
        else:
            _join_teams(client, name, role, namespaces, teams)

    _, warnings = save_form(console, form.draft, f"access_{name}_{role}_{namespaces}", write)
    message = f"{name} now has the role {role} in {_describe_scope(namespaces)}"
    console.flash_with_warnings(plain(message), warnings)
    form.close()


def _user_and_namespace_fields(form: ResourceForm) -> None:
    known = reference_choices(form.console, "")
    user = {
        "x-label": "User name",
        "x-placeholder": "ann",
        "description": "The name with which they log in. A new name creates a user.",
    }
    namespaces = {
        "default": [*filter(None, [form.console.namespace])],
        "description": "The namespaces in which the role applies. You can type a new one.",
    }
    form.show(
        {"name": user, "namespaces": namespaces},
        required=["namespaces"],
        choices=lambda _: [*known(["namespace"]), EVERYWHERE],
    )


def _role_field(form: ResourceForm, roles: Mapping[str, Mapping[str, Any]]) -> str:
    names = [*dict.fromkeys([*ROLE_SUMMARIES, *roles])]
    names.remove("worker")  # for API keys
    role: str = st.radio(
        "Role",
        names,
        format_func=plain,
        captions=[plain(ROLE_SUMMARIES.get(name) or roles[name]["description"]) for name in names],
        key=f"{form.draft.identity}_role",
        persist_state="session",
    )
    return role


def _password_field(form: ResourceForm) -> bool:
    """Return whether to create a password for the new user."""
    if not form.console.person:
        # Once any user has a password, turning logins on no longer creates the `admin` account.
        st.caption(PASSWORDS_NEED_LOGINS)
        return False
    return st.checkbox(
        "Create a password for this new user",
        value=not identity_provider(form.console),
        key=f"{form.draft.identity}_password",
        persist_state="session",
        help="A user who has a password cannot log in with single sign-on.",
    )


def _preview(name: str, role: Mapping[str, Any], namespaces: Sequence[str]) -> None:
    """Show what a role does and does not allow in the chosen namespaces."""
    available = ABILITIES | (CLUSTER_ABILITIES if EVERYWHERE in namespaces else {})
    allowed = [text for permission, text in available.items() if permits(role, permission)]
    others = [text for text in (ABILITIES | CLUSTER_ABILITIES).values() if text not in allowed]
    scope = plain(_describe_scope(namespaces)) or "the chosen namespaces"
    with st.container(gap="xsmall"):
        st.markdown(f"**What {plain(name) or 'the user'} will be able to do in {scope}**")
        if allowed:
            st.markdown(f":green[:material/check:] {', '.join(allowed).capitalize()}.")
        if role["tags"]:
            st.caption(f"They can change only jobs tagged {plain(', '.join(role['tags']))}.")
        if others:
            st.caption(f"This role does not let them {', '.join(others)}.")


def _describe_scope(namespaces: Sequence[str]) -> str:
    return EVERYWHERE.lower() if EVERYWHERE in namespaces else ", ".join(namespaces)


def _namespace_problems(
    user: types.User | None, namespaces: Sequence[str]
) -> list[tuple[str, str]]:
    if EVERYWHERE not in namespaces:
        invalid = [name for name in namespaces if not NAME.fullmatch(name)]
        hint = "use letters, digits, '.', '_' or '-'"
        return [("namespaces", f"{name} is not a valid name: {hint}") for name in invalid]
    if len(namespaces) > 1:
        return [("namespaces", f'Choose either "{EVERYWHERE}" or single namespaces.')]
    if user and user["roles"] and user["namespaces"]:
        # A user's own roles share one list of namespaces, so they would apply everywhere too.
        limited = f"{', '.join(user['roles'])} in {', '.join(user['namespaces'])}"
        return [("namespaces", f"First revoke this user's access as {limited}.")]
    return []


def _team_of(namespace: str, teams: Sequence[types.Team]) -> types.Team | None:
    """Return a team whose members have access to this namespace and to no other."""
    return next((team for team in teams if team["namespaces"] == [namespace]), None)


def _join_teams(
    client: ApiClient, user: str, role: str, namespaces: Sequence[str], teams: Sequence[types.Team]
) -> None:
    """Add a user to each namespace's team, which is created if necessary. Safe to repeat."""
    taken = {team["name"] for team in teams}
    for namespace in namespaces:
        if team := _team_of(namespace, teams):
            client.teams.patch(team["name"], {"members": {user: role}})
            continue
        name = _unused_name(namespace, taken)
        client.teams.create({"name": name, "namespaces": [namespace], "members": {user: role}})
        taken.add(name)


def _unused_name(preferred: str, taken: Collection[str]) -> str:
    """Return the preferred name, with a number added if it is taken.

    >>> _unused_name("web", ["etl"]), _unused_name("web", ["web", "web-2"])
    ('web', 'web-3')
    """
    numbered = (f"{preferred}-{number}" for number in count(2))
    return next(name for name in numbered if name not in taken) if preferred in taken else preferred


def set_new_password(client: ApiClient, name: str) -> str:
    """Give a user a random password, which `show_new_password` then shows, and return it."""
    password = secrets.token_urlsafe(PASSWORD_BYTES)
    client.users.set_password(name, {"password": password})
    st.session_state[_PASSWORD] = name, password
    return password


def show_new_password() -> None:
    """Show the password that was last created in this session, until the user hides it."""
    if _PASSWORD not in st.session_state:
        return
    name, password = st.session_state[_PASSWORD]
    with st.container(border=True):
        st.markdown(
            f"**{plain(name)}** logs in with this password. Copy it now, because it is shown "
            "only once:"
        )
        st.code(password, language=None)
        if st.button("Hide password"):
            del st.session_state[_PASSWORD]
            st.rerun()
