from __future__ import annotations

from types import SimpleNamespace

import pytest
import streamlit as st

from app.client.errors import ApiError
from app.console import login
from app.console.navigation import find_pages, is_offered
from app.console.session import WHO, Console

SOME = {"job:read": {"namespaces": ["web"]}, "job:create": {"everywhere": True, "except": ["pay"]}}


@pytest.fixture
def console(monkeypatch: pytest.MonkeyPatch) -> Console:
    monkeypatch.setattr(st, "session_state", {})
    monkeypatch.setattr(Console, "__init__", lambda self: None)
    return Console()  # type: ignore[call-arg]  # nothing of it is used but the session


def shown(console: Console) -> set[str]:
    return {one.path for one in find_pages() if is_offered(one.page, console)}


def test_what_somebody_may_not_do_is_not_offered(console: Console) -> None:
    assert console.may("job:delete", "web")  # nothing is known yet, and the node decides
    st.session_state[WHO] = {"name": "ann", "permissions": SOME}
    assert [console.may("job:read", place) for place in ("", "web", "pay")] == [True, True, False]
    assert [console.may("job:create", place) for place in ("web", "pay")] == [True, False]
    assert not console.may("job:delete")
    assert [console.default_namespace_for(one) for one in ("job:read", "job:create")] == [
        "web",
        "default",
    ]


def test_the_menu_has_what_somebody_may_see(console: Console) -> None:
    st.session_state[WHO] = {"name": "ann", "permissions": SOME}
    assert {"jobs", "people"} <= shown(console)
    assert not {"policies", "audit", "compliance", "secrets", "namespaces"} & shown(console)


def test_without_logins_the_menu_is_silent_about_them(console: Console) -> None:
    every = {page.page.needs: {"everywhere": True} for page in find_pages()}
    st.session_state[WHO] = {"name": "anonymous", "permissions": every}
    assert {"policies", "namespaces"} <= shown(console)
    assert not {"people", "compliance"} & shown(console)


def test_a_refusal_names_whom_to_ask() -> None:
    fault = {"field": "permission", "reason": "job:read is in no role", "hint": "bob can grant it"}
    error = ApiError("FORBIDDEN", "ann may not do this", [fault], 403)
    assert (error.is_forbidden, error.remedy) == (True, "bob can grant it")
    assert not ApiError("FORBIDDEN", "another site's page", [], 403).is_forbidden


def test_a_page_that_somebody_may_not_see_says_whom_to_ask(
    console: Console, monkeypatch: pytest.MonkeyPatch
) -> None:
    said: list[str] = []
    monkeypatch.setattr(login, "not_permitted", lambda *words: said.extend(words))
    st.session_state[WHO] = {"name": "ann", "permissions": SOME}
    console.client = SimpleNamespace(can_i=lambda _: {"allowed": False, "ask": ["bob"]})
    audit = next(one.page for one in find_pages() if one.path == "audit")
    login.show_missing_permission(audit, console)
    assert said == ["Audit needs admin:audit, which ann lacks", "bob can grant it"]
