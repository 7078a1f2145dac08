"""Tests that the console renders manual pages and rewrites their links."""

from __future__ import annotations

from pages.search.manual import rewrite_links
from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import texts

TEXT = "See [disks](../getting-started/install.md#disk), [why](../adr/0001-layers.md) and [more](https://example.com/a)."


def test_a_page_is_shown_without_its_images(module_pages: Pages) -> None:
    text = texts(module_pages.open("search.manual", topic="scheduling/pauses"))
    assert "chronosctl" in text
    assert "images/" not in text


def test_a_section_is_shown_by_itself(module_pages: Pages) -> None:
    topic = "operations/troubleshooting"
    text = texts(module_pages.open("search.manual", topic=topic, section="nodes-and-clocks"))
    assert "### Disks and history" not in text
    assert f"(manual?topic={topic}&section=there-is-no-leader)" in text


def test_links_lead_to_the_console_or_become_text() -> None:
    assert rewrite_links(TEXT, "scheduling/pauses") == (
        "See [disks](manual?topic=getting-started/install&section=disk), why and "
        "[more](https://example.com/a)."
    )
