"""Console page that displays the manual."""

from __future__ import annotations

import posixpath
import re
from typing import Final
from urllib.parse import quote

import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.widgets.format import manual_link
from app.console.widgets.layout import header
from app.features.search.manual import CHAPTERS, read_page, section_text

PAGE = Page("Manual", ":material/menu_book:", 0, "", hidden=True)
DEFAULT_TOPIC: Final = "getting-started/tutorial"
_PICTURE: Final = re.compile(r"^!\[[^\]]*\]\([^)]*\)$", re.MULTILINE)
"""Matches the manual's images, which are removed because they are not shipped."""
_LINK: Final = re.compile(r"\[([^\]]+)\]\((?!https?://)([^)#]*)(#[^)]*)?\)")


def render(console: Console) -> None:
    name = st.query_params.get("topic", DEFAULT_TOPIC)
    # The installed copy comes first, because help is also needed while the node is down.
    if bundled := read_page(name):
        name, text = bundled
    else:
        page = console.client.read_manual(quote(name))
        name, text = page["name"], page["text"]
    title, _, text = text.partition("\n")
    with header(title.removeprefix("# "), ""):
        pass
    # Streamlit does not scroll to an anchor reliably, so a section is shown by itself.
    if section := section_text(text, st.query_params.get("section", "")):
        st.markdown(rewrite_links(section.replace("](#", f"](../{name}.md#"), name))
        st.markdown(manual_link(name, "Read the whole page"))
    else:
        st.markdown(rewrite_links(text, name))


def rewrite_links(text: str, name: str) -> str:
    """Point a manual page's links at the console. Links that cannot work become plain text.

    >>> text = "[there](../getting-started/install.md#disk), [why](../adr/0001.md)"
    >>> rewrite_links(text, "getting-started/tutorial")
    '[there](manual?topic=getting-started/install&section=disk), why'
    """

    def to_page(link: re.Match[str]) -> str:
        label, file, part = link.groups()
        if not file:
            return f"[{label}]({part})"
        path = posixpath.normpath(posixpath.join(posixpath.dirname(name), file))
        section, _, page = path.partition("/")
        is_page = section in CHAPTERS and page.endswith(".md")
        return manual_link(path.removesuffix(".md") + (part or ""), label) if is_page else label

    return _LINK.sub(to_page, _PICTURE.sub("", text))
