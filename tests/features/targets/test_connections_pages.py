"""Tests for the Connections page."""

from __future__ import annotations

import pytest

from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import field, press, texts, unescaped_texts
from tests.kit.served import ServedNode

PAGE = "targets.connections"


@pytest.mark.slow
def test_a_connection_is_created_tested_edited_and_deleted(
    served: ServedNode, pages: Pages
) -> None:
    at = press(pages.open(PAGE, ns="ops"), "New connection")
    for label, text in (("Name ∗", "api"), ("URL ∗", served.url), ("Password", "hunter2")):
        field(at, label).set_value(text).run()
    press(at, "Create and test")
    assert "The server is reachable" in at.warning[0].value
    assert "No connections yet" in texts(pages.open(PAGE, ns="web"))

    at = pages.open(PAGE, id="ops/api")
    field(at, "User name").set_value("ann").run()
    field(at, "URL ∗").set_value(f"{served.url}?a=b").run()
    assert "has a query" in unescaped_texts(press(at, "Save"))
    field(at, "URL ∗").set_value(served.url).run()
    press(at, "Save")
    saved = pages.client.connections.read("ops/api")
    assert (saved["username"], saved["password"]) == ("ann", "***")
    press(at, "Delete now")
    assert not pages.client.connections.list()
