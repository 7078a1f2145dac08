from __future__ import annotations

from types import SimpleNamespace

import pytest
import streamlit as st

from app.client.errors import ApiError
from app.console import login
from app.console.navigation import chosen_tab, find_pages, is_offered
from app.console.session import WHO, Console

SOME = {"job:read": {"namespaces": ["web"]}, "job:create": {"everywhere": True, "except": ["pay"]}}


@pytest.fixture
def console(monkeypatch: pytest.MonkeyPatch) -> Console:
    monkeypatch.setattr(st, "session_state", {})
    monkeypatch.setattr(Console, "__init__", lambda self: None)
    return Console()  # type: ignore[call-arg]  # only the session is used


def offered_pages(console: Console) -> set[str]:
    return {
        part.path
        for entry in find_pages()
        for part in (entry, *entry.tabs)
        if is_offered(part, console)
    }


def test_actions_without_permission_are_not_offered(console: Console) -> None:
    assert console.may("job:delete", "web")  # permissions are not loaded yet, so the node decides
    st.session_state[WHO] = {"name": "ann", "permissions": SOME}
    assert [console.may("job:read", namespace) for namespace in ("", "web", "pay")] == [
        True,
        True,
        False,
    ]
    assert [console.may("job:create", namespace) for namespace in ("web", "pay")] == [True, False]
    assert not console.may("job:delete")
    assert [
        console.default_namespace_for(permission) for permission in ("job:read", "job:create")
    ] == [
        "web",
        "default",
    ]


def test_menu_lists_only_permitted_pages(console: Console) -> None:
    st.session_state[WHO] = {"name": "ann", "permissions": SOME}
    assert {"jobs", "people"} <= offered_pages(console)
    assert not {"policies", "audit", "compliance", "secrets", "namespaces"} & offered_pages(console)


def test_a_page_opens_on_the_first_tab_that_the_user_may_see(
    console: Console, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(st, "query_params", {})
    st.session_state[WHO] = {"name": "ann", "permissions": {"rule:read": {"everywhere": True}}}
    assert {"channels", "rules"} <= offered_pages(console)
    assert not {"on_call", "subscriptions"} & offered_pages(console)
    tabs = next(entry.tabs for entry in find_pages() if entry.path == "channels")
    assert chosen_tab(tabs, console).path == "rules"
    st.query_params["tab"] = "channels"  # which then says what permission is missing
    assert chosen_tab(tabs, console).page.needs == "channel:read"


def test_menu_hides_compliance_without_authentication(console: Console) -> None:
    every = {
        part.page.needs: {"everywhere": True}
        for entry in find_pages()
        for part in (entry, *entry.tabs)
    }
    st.session_state[WHO] = {"name": "anonymous", "permissions": every}
    assert {"people", "policies", "namespaces"} <= offered_pages(console)
    assert "compliance" not in offered_pages(console)


def test_forbidden_error_names_who_can_grant_the_permission() -> None:
    detail = {"field": "permission", "reason": "job:read is in no role", "hint": "bob can grant it"}
    error = ApiError("FORBIDDEN", "ann may not do this", [detail], 403)
    assert (error.is_forbidden, error.remedy) == (True, "bob can grant it")
    assert not ApiError("FORBIDDEN", "another site's page", [], 403).is_forbidden


def test_forbidden_page_names_who_can_grant_the_permission(
    console: Console, monkeypatch: pytest.MonkeyPatch
) -> None:
    messages: list[str] = []
    monkeypatch.setattr(login, "not_permitted", lambda *words: messages.extend(words))
    st.session_state[WHO] = {"name": "ann", "permissions": SOME}
    auth = SimpleNamespace(can_i=lambda **_: {"allowed": False, "ask": ["bob"]})
    console.client = SimpleNamespace(auth=auth)
    audit = next(entry.page for entry in find_pages() if entry.path == "audit")
    login.show_missing_permission(audit.title, audit.needs, console)
    assert messages == ["Audit log needs admin:audit, which ann lacks", "bob can grant it"]
