"""The files of a run as a grid of cards, for the job's page and the run's."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Final

import streamlit as st

from app.console.session import Console
from engine.core.english import counted
from pages.files.file_card import ResultFile, file_card

FILES_PER_PAGE: Final = 8
PAGE_NUMBERS_MAX: Final = 7
STYLE: Final = Path(__file__).with_name("results.css")


@st.fragment
def show_results(console: Console, files: Sequence[ResultFile], *, key: str) -> None:
    """Show a page of files. Only the files of that page are read."""
    st.html(STYLE)
    files = sorted(files, key=lambda file: (not _has_preview(file), _is_wide(file)))
    if len(files) > FILES_PER_PAGE:
        files = _choose_page(files, key)
    rows: list[list[ResultFile]] = []
    for file in files:
        if rows and len(rows[-1]) == 1 and not _is_wide(file) and not _is_wide(rows[-1][0]):
            rows[-1].append(file)
        else:
            rows.append([file])
    for row in rows:
        columns = st.columns(1 if _is_wide(row[0]) else 2, gap="medium")
        for column, file in zip(columns, row, strict=False):
            with column:
                file_card(console, file)


def _has_preview(file: ResultFile) -> bool:
    return file.kind != "other" and not file.listed["problem"]


def _is_wide(file: ResultFile) -> bool:
    return _has_preview(file) and file.kind in ("html", "notebook")


def _choose_page(files: Sequence[ResultFile], key: str) -> Sequence[ResultFile]:
    """Show a search field and the page numbers, and return the files that they select."""
    with st.container(horizontal=True, vertical_alignment="center"):
        text = st.text_input(
            "Search files",
            key=f"{key}_search",
            placeholder="Search files",
            label_visibility="collapsed",
            width=240,
        )
        files = [file for file in files if text.strip().lower() in file.name.lower()]
        st.caption(counted(len(files), "file"), width="stretch")
        pages = -(-len(files) // FILES_PER_PAGE)
        page = 1
        if pages > 1:  # without a width, it shrinks to a single number
            width_px = 40 * (min(pages, PAGE_NUMBERS_MAX) + 2)
            page = st.pagination(pages, width=width_px, key=f"{key}_page_of_{pages}")
    return files[(page - 1) * FILES_PER_PAGE : page * FILES_PER_PAGE]
