"""A link replaces every filter and tab, except those of the sidebar."""

import pytest
from streamlit.testing.v1 import AppTest


def script():
    import streamlit as st

    from app.console.url_state import follow_url

    st.text_input("Namespace", key="ns", bind="query-params")
    follow_url(page := st.query_params["page"])
    if page == "runs":
        st.text_input("Search", key="search", bind="query-params")
        st.text_input("Status", key="status", bind="query-params")


def visit(app, **params):
    app.query_params = {"ns": "shop", **params}
    return [widget.value for widget in app.run(timeout=60).text_input]


@pytest.fixture
def app():
    app = AppTest.from_function(script)
    assert visit(app, page="runs", id="a", search="feed") == ["shop", "feed", ""]
    return app


def test_a_link_from_another_page_has_only_its_own_filters(app):
    visit(app, page="overview")
    assert visit(app, page="runs", id="a", status="failed") == ["shop", "", "failed"]


def test_a_link_to_another_item_has_only_its_own_filters(app):
    assert visit(app, page="runs", id="b", status="failed") == ["shop", "", "failed"]


def test_a_rerun_keeps_the_filters(app):
    assert app.run().text_input("search").value == "feed"
