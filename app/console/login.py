"""The console's login page, and the account controls in the sidebar."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.config.environment import client_environment
from app.console.session import TOKEN, WHO, Console, show_failure
from app.console.widgets.layout import not_permitted
from app.console.widgets.provider import identity_provider, provider_login_button

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

WIDTH_PX: Final = 380
FIRST_LOGIN_HELP: Final = (
    "For the first login, use `admin`. The password is in the file `admin-password` in "
    "the node's data directory."
)
_PENDING_COOKIE: Final = "_session_to_keep"
_VIEW: Final = Path(__file__).parent / "login_view"

_browser = st.components.v2.component(
    "chronos_login",
    html="<span hidden></span>",
    js=(_VIEW / "login.js").read_text(encoding="utf-8"),
)


def is_authenticated(console: Console) -> bool:
    """Return False if the user must log in, and True if authenticated or the node is down."""
    if WHO in st.session_state:
        return True
    try:
        st.session_state[WHO] = console.client.auth.whoami()
    except Unreachable:
        pass  # the page reports the outage
    except ApiError as error:
        # A console with its own API key has no login, so the page shows the error instead.
        return not error.is_of_stranger or client_environment()[1] is not None
    return True


def has_session_expired(error: ApiError) -> bool:
    """Return whether an error means that the session has ended and a new login is needed."""
    is_over = error.is_of_stranger and client_environment()[1] is None
    if is_over:
        st.session_state.pop(WHO, None)
    return is_over


def login_page(console: Console) -> None:
    """Show the login form, which asks for a user name and a password."""
    with (
        st.container(horizontal_alignment="center"),
        st.container(border=True, width=WIDTH_PX, key="login"),
    ):
        st.markdown("### Log in", help=FIRST_LOGIN_HELP)
        with st.form("login_form", border=False):
            name = st.text_input("Name", autocomplete="username")
            password = st.text_input("Password", type="password", autocomplete="current-password")
            submitted = st.form_submit_button("Log in", type="primary", width="stretch")
        if submitted:
            try:
                session = console.client.auth.log_in({"user": name.strip(), "password": password})
            except (ApiError, Unreachable) as error:
                show_failure(error)
            else:
                _set_session_token(session["token"])
                st.rerun()
        provider_login_button(console)


def account_controls(console: Console) -> None:
    """Show the logged-in user's controls for logging out and changing the password."""
    if not console.person:
        return
    if client_environment()[1] is not None:
        st.caption(":material/key: The console uses an API key, so you cannot log out.")
        return
    if st.button("Log out", icon=":material/logout:", width="stretch"):
        _log_out(console, everywhere=False)
    about = "Also ends your sessions in other browsers and in chronosctl"
    if st.button("Log out everywhere", width="stretch", help=about):
        _log_out(console, everywhere=True)
    # A session from the cookie may come from single sign-on, whose users must not get a password.
    if not st.session_state.get(TOKEN) and identity_provider(console):
        st.caption("To change the password of a local account, log in with it again.")
        return
    with st.form("own_password", border=False, clear_on_submit=True):
        old = st.text_input("Password", type="password", autocomplete="current-password")
        new = st.text_input("New password", type="password", autocomplete="new-password")
        submitted = st.form_submit_button("Change password", width="stretch")
    if submitted:
        change: types.NewPassword = {"password": new}
        if old:
            change["old_password"] = old
        changed = console.attempt(lambda: console.client.users.set_password(console.person, change))
        if changed is not None:
            _set_session_token(changed["token"])
            console.flash("Your password has been changed")
            st.rerun()


def show_missing_permission(title: str, permission: str, console: Console) -> None:
    """Show which permission a page needs, or rerun if it has been granted in the meantime."""
    check = console.client.auth.can_i(permission=permission)
    if check["allowed"]:
        st.session_state.pop(WHO, None)
        st.rerun()
    granters = ", ".join(check["ask"]) or "anyone with admin:users"
    not_permitted(
        f"{title} needs {permission}, which {console.person} lacks", f"{granters} can grant it"
    )


def sync_session_cookie() -> None:
    """Tell the browser, once, to store or clear the session cookie."""
    data = st.session_state.pop(_PENDING_COOKIE, None)
    if data is not None:
        _browser(data=data, key="kept_session")


def _set_session_token(token: str | None) -> None:
    """Use this session token for requests to the node. An empty token means logged out."""
    st.session_state[TOKEN] = token
    st.session_state[_PENDING_COOKIE] = {"token": token}
    st.session_state.pop(WHO, None)


def _log_out(console: Console, *, everywhere: bool) -> None:
    try:
        console.client.auth.log_out(everywhere=everywhere or None)
    except ApiError as error:
        if not error.is_of_stranger:  # otherwise the session has already ended
            show_failure(error)
            return
    except Unreachable as error:
        show_failure(error)
        return
    _set_session_token("")
    st.rerun()
