"""The Export menu, whose download buttons need each whole file in memory."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Final, NamedTuple

import streamlit as st

DOWNLOAD_MB_MAX: Final = 200


def collect_download(parts: Iterable[bytes]) -> bytes:
    """Return a whole export.

    Raises:
        ValueError: it is larger than `DOWNLOAD_MB_MAX`. The button then shows an error.
    """
    collected, size = [], 0
    for part in parts:
        collected.append(part)
        size += len(part)
        if size > DOWNLOAD_MB_MAX * 1_000_000:
            raise ValueError(f"the download is larger than {DOWNLOAD_MB_MAX} MB; use chronosctl")
    return b"".join(collected)


class Download(NamedTuple):
    """A file that is only generated once the user asks for it."""

    label: str
    fetch: Callable[[], bytes]
    file_name: str
    media_type: str | None = None


def export_menu(downloads: Iterable[Download], *, key: str) -> None:
    """Show the Export menu, with an entry for each format."""
    with st.popover("Export", key=f"export_{key}"), st.container(gap=None):
        for label, fetch, file_name, media_type in downloads:
            st.download_button(
                label,
                fetch,
                file_name,
                media_type,
                key=f"export_{key}_{label}",
                on_click="ignore",
                type="tertiary",
                icon=":material/download:",
            )
