"""Tests that a table's selected row and the URL stay in sync."""

from __future__ import annotations

import pytest
from streamlit.testing.v1 import AppTest


def _script() -> None:
    import streamlit as st

    from app.console.widgets.row_selection import url_row_selection

    arguments = url_row_selection("row", ["a", "b"], "table", "detail")

    def choose(indexes: list[int]) -> None:  # simulates a click, which AppTest cannot do
        st.session_state["table"] = {"selection": {"rows": indexes}}
        arguments["on_select"]()

    chosen = st.dataframe({"name": ["a", "b"]}, **arguments)
    st.text(str(list(chosen["selection"]["rows"])))
    st.button("second", on_click=choose, args=([1],))
    st.button("none", on_click=choose, args=([],))


def opened(**params: str) -> AppTest:
    app = AppTest.from_function(_script, default_timeout=30)
    for name, value in params.items():
        app.query_params[name] = value
    return app.run(timeout=30)


def click(app: AppTest, label: str) -> AppTest:
    (button,) = (button for button in app.button if button.label == label)
    return button.click().run(timeout=30)


@pytest.mark.parametrize(("linked", "ticked"), [("a", "[0]"), ("b", "[1]"), ("gone", "[]")])
def test_row_in_the_url_is_selected(linked: str, ticked: str) -> None:
    assert opened(row=linked).text[0].value == ticked


def test_selection_updates_the_url_and_clears_dependent_parameters() -> None:
    app = click(opened(row="a", detail="x", other="kept"), "second")
    assert dict(app.query_params) == {"row": "b", "other": "kept"}
    assert app.text[0].value == "[1]"


def test_deselected_row_is_removed_from_the_url() -> None:
    app = click(opened(row="a", detail="x"), "none")
    assert dict(app.query_params) == {}


def test_selection_follows_back_navigation() -> None:
    app = click(opened(row="a"), "second")
    app.query_params["row"] = "a"
    assert app.run(timeout=30).text[0].value == "[0]"
