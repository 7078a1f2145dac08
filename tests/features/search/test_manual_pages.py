"""Tests that the console renders manual pages and rewrites their links."""

from __future__ import annotations

from typing import Any

from tests.app.pages.test_pages import texts

TEXT = """# Pause jobs

![Pauses](../images/pauses-light.png)

See [disks](install.md#disk), [why](../adr/0001-four-floors.md) and [more](https://example.com/a).
"""


def test_a_page_is_shown_with_its_links(pages: Any, recorder: Any) -> None:
    recorder.answers["manual"] = lambda name: {"name": name, "text": TEXT}
    text = texts(pages.open("search.manual", topic="how-to/pause-jobs"))
    assert recorder.called("manual") == [(("how-to/pause-jobs",), {})]
    assert "Pause jobs" in text
    assert "[disks](manual?topic=how-to/install), why and [more](https://example.com/a)" in text
    assert "images" not in text
