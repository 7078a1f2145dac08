"""Console page that displays the manual."""

from __future__ import annotations

import posixpath
import re
from typing import Final
from urllib.parse import quote

import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.widgets.layout import header

PAGE = Page("Manual", ":material/menu_book:", 99, "Understand", hidden=True)
DEFAULT_TOPIC: Final = "tutorial/first-job"
_PICTURE: Final = re.compile(r"^!\[[^\]]*\]\([^)]*\)$", re.MULTILINE)
"""Matches the manual's images, which are removed because they are not shipped."""
_LINK: Final = re.compile(r"\[([^\]]+)\]\((?!https?://)([^)#]*)(#[^)]*)?\)")


def render(console: Console) -> None:
    name = st.query_params.get("topic", DEFAULT_TOPIC)
    title, _, text = console.client.read_manual(quote(name))["text"].partition("\n")
    with header(title.removeprefix("# "), ""):
        pass
    st.markdown(rewrite_links(text, name))


def rewrite_links(text: str, name: str) -> str:
    """Point a manual page's links at the console. Links that cannot work become plain text.

    >>> text = "[there](../how-to/install.md#disk), [why](../adr/0001.md)"
    >>> rewrite_links(text, "tutorial/first-job")
    '[there](manual?topic=how-to/install), why'
    """

    def to_page(link: re.Match[str]) -> str:
        label, file, part = link.groups()
        if not file:
            return f"[{label}]({part})"
        path = posixpath.normpath(posixpath.join(posixpath.dirname(name), file))
        section, _, page = path.partition("/")
        is_shipped = section in ("tutorial", "how-to", "explanation", "reference")
        is_page = is_shipped and page.endswith(".md")
        return f"[{label}](manual?topic={path.removesuffix('.md')})" if is_page else label

    return _LINK.sub(to_page, _PICTURE.sub("", text))
