"""Pages drawn without a browser, against a client that answers values and writes down calls."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest
from streamlit.components.v2.component_manager import BidiComponentManager
from streamlit.testing.v1 import AppTest

from app.client.errors import ApiError, Unreachable
from app.console.writing import YamlDraft
from tests.unit.pages.answers.calls import ANSWERS
from tests.unit.pages.answers.jobs import JOB


class RecordingClient:
    """Answers each method by its name, or with what a function given for it returns.

    `refuse` makes a method raise instead.
    """

    def __init__(self, **answers: Any):
        self.url = "http://127.0.0.1:8080"
        self.calls: list[tuple[str, tuple[Any, ...], dict[str, Any]]] = []
        self.answers = {**ANSWERS, **answers}
        self.refusals: dict[str, Exception] = {}

    def refuse(self, method: str, error: Exception) -> None:
        self.refusals[method] = error

    def called(self, method: str) -> list[tuple[tuple[Any, ...], dict[str, Any]]]:
        return [(args, kwargs) for name, args, kwargs in self.calls if name == method]

    def __getattr__(self, method: str) -> Callable[..., Any]:
        def call(*args: Any, **kwargs: Any) -> Any:
            self.calls.append((method, args, kwargs))
            if error := self.refusals.get(method):
                raise error
            answer = self.answers.get(method, JOB)
            return answer(*args, **kwargs) if callable(answer) else answer

        return call


class Pages:
    """Draws one page with a client and says where it went."""

    def __init__(self, client: RecordingClient):
        self.client = client
        self.went: list[tuple[str, dict[str, str]]] = []

    def open(self, name: str, **params: str) -> AppTest:
        at = self._app(name)
        for key, value in params.items():
            at.query_params[key] = value
        return at.run(timeout=30)

    def open_part(self, name: str, part: str, *args: Any) -> AppTest:
        """What a dialog of the page shows: AppTest would close it before it is answered."""
        return self._app(name, part, args).run(timeout=30)

    def _app(self, name: str, part: str = "render", args: tuple[Any, ...] = ()) -> AppTest:
        given = {"name": name, "part": part, "args": args, "client": self.client, "went": self.went}
        return AppTest.from_function(_script, kwargs=given, default_timeout=30)

    def leave(self, at: AppTest) -> AppTest:
        """Another page is shown in the same session."""
        at.session_state["elsewhere"] = True
        return at.run(timeout=30)

    def come_back(self, at: AppTest) -> AppTest:
        """The page is shown again, in the same session."""
        del at.session_state["elsewhere"]
        return at.run(timeout=30)


def _script(name, part, args, client, went):  # type: ignore[no-untyped-def]  # a script: AppTest runs its text alone
    import importlib

    import streamlit as st

    from app.console.session import Console

    class Walker(Console):
        def go(self, page, **params):  # type: ignore[no-untyped-def]  # as above
            went.append((page, params))
            st.session_state["elsewhere"] = True
            st.rerun()

        def link(self, label, page, **params):  # type: ignore[no-untyped-def]  # as above
            if st.button(label):
                self.go(page, **params)

    if "elsewhere" in st.session_state:
        return
    console = Walker(client, {})
    if "zone" in st.query_params:
        console.choose_zone()
    console.show_flash()
    getattr(importlib.import_module(f"pages.{name}"), part)(console, *args)


@pytest.fixture(autouse=True)
def no_component_discovery(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep each AppTest from searching all installed packages for Streamlit components.

    The search takes longer than most pages, and the console defines its components itself.
    """
    monkeypatch.setattr(
        BidiComponentManager, "discover_and_register_components", lambda *_, **__: None
    )


@pytest.fixture
def client() -> RecordingClient:
    return RecordingClient()


@pytest.fixture
def pages(client: RecordingClient) -> Pages:
    return Pages(client)


@pytest.fixture
def refusal() -> ApiError:
    details = [
        {"field": "name", "reason": "'a b' is not a name", "hint": "letters and digits"},
        {"field": "dispatch.type", "reason": "is not known", "hint": ""},
    ]
    return ApiError("VALIDATION_ERROR", "two faults", details, 400)


@pytest.fixture
def silence() -> Unreachable:
    return Unreachable("http://127.0.0.1:8080", "connection refused")


def written(at: AppTest) -> str:
    """The text of what is written on a page, which a component shows."""
    return str(_writing(at).text)


def write(at: AppTest, text: str) -> None:
    """Type it there."""
    writing = _writing(at)
    writing.hear(text, writing.version, writing.begun)
    at.run(timeout=30)


def _writing(at: AppTest) -> YamlDraft:
    (found,) = (one for one in at.session_state.values() if isinstance(one, YamlDraft))
    return found
