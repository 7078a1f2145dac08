"""One file of a run: its name and size, its download, and the preview that fits its type."""

from __future__ import annotations

import hashlib
import json
import posixpath
import shlex
from collections.abc import Callable
from dataclasses import dataclass, replace
from http import HTTPStatus
from pathlib import PurePosixPath
from typing import TYPE_CHECKING, Final, Literal
from urllib.parse import unquote

import streamlit as st
from streamlit.delta_generator import DeltaGenerator

from app.client.errors import ApiError, Unreachable
from app.console.session import DEFAULT, Console
from app.console.widgets.downloads import DOWNLOAD_MB_MAX, collect_download
from app.console.widgets.format import plain
from app.console.widgets.run_filter import open_in_sql
from engine.core.english import file_size
from engine.files.media import is_text
from engine.model.parameter import quote_literal
from engine.model.runs.tables import table_format
from pages.files import previews
from pages.files.frame import sandboxed_frame
from pages.files.notebook import show_notebook
from pages.files.table import describe_rows, show_table

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

Kind = Literal["image", "svg", "table", "markdown", "json", "html", "notebook", "other"]

KINDS: Final[dict[str, Kind]] = {
    **dict.fromkeys((".png", ".jpg", ".jpeg", ".gif", ".webp"), "image"),
    **dict.fromkeys((".md", ".markdown"), "markdown"),
    **dict.fromkeys((".html", ".htm"), "html"),
    ".svg": "svg",
    ".json": "json",
    ".ipynb": "notebook",
}
LOADED_BYTES_MAX: Final = 6_000_000
"""A larger file is loaded on request. This admits a page that embeds plotly.js, which has 5 MB."""
SHOWN_BYTES_MAX: Final = 50_000_000
TABLE_BYTES_MAX: Final = 50_000_000
"""A larger table is read on request, because the node must count its rows."""
START_BYTES: Final = 4 * previews.TEXT_CHARS_MAX + 4
"""How much of a text is read: enough to fill a preview, and to notice that there is more."""
TABLE_ROWS: Final = 50
DOCUMENT_HEIGHT_PX: Final = 520
DOCUMENT_IMAGES_MAX: Final = 30


@dataclass(frozen=True, slots=True)
class ResultFile:
    """A file as a run lists it. For a step's file, the run and the job are the workflow's."""

    run_id: str
    namespace: str
    job_name: str
    listed: types.RunFile

    @property
    def name(self) -> str:
        return self.listed["name"]

    @property
    def size_bytes(self) -> int:
        return self.listed["size_bytes"]

    @property
    def kind(self) -> Kind:
        if table_format(self.name):
            return "table"
        return KINDS.get(previews.suffix_of(self.name), "other")

    @property
    def key(self) -> str:
        """Identifies the file's widgets. A name can have characters that a key must not have."""
        return hashlib.sha256(f"{self.run_id}/{self.name}".encode()).hexdigest()[:16]

    @property
    def download_path(self) -> str:
        return f"/api/v1/executions/{self.run_id}/files/download"

    @property
    def sql(self) -> str:
        """The query for this file of all days."""
        job = self.job_name if self.namespace == DEFAULT else f"{self.namespace}/{self.job_name}"
        return f"SELECT * FROM run_file({quote_literal(job)}, {quote_literal(self.name)})"  # noqa: S608  # quoted


@st.fragment
def file_card(console: Console, file: ResultFile) -> None:
    """Show a file. Whatever is wrong with it is reported in its own card."""
    with st.container(key=f"result_{file.key}", gap="xxsmall"):
        header = st.container(horizontal=True, vertical_alignment="center", gap="xsmall")
        title = header.empty()
        _title(title, file, file_size(file.size_bytes))
        if problem := file.listed["problem"]:
            _notice(f"This file was withheld, because {problem}.")
            return
        try:
            _preview(console, file, header, title)
        except ApiError as error:
            if error.status == HTTPStatus.NOT_FOUND:  # it has been deleted
                _notice(f"{error.message[:1].upper()}{error.message[1:]}.")
                return
            _notice(f"This file cannot be shown: {error.message}.")
        except Unreachable as error:
            _notice(f"The node did not send this file: {error.reason}.")
        except (ValueError, TypeError, OverflowError, RecursionError) as error:
            _notice(f"This file cannot be shown: {str(error)[:300]}.")
        with header:
            _download(console, file)


def _title(place: DeltaGenerator, file: ResultFile, detail: str) -> None:
    place.markdown(f"**{plain(file.name)}** &nbsp; :gray[{detail}]", width="stretch")


def _notice(text: str) -> None:
    st.container(border=True).caption(plain(text))


def _preview(
    console: Console, file: ResultFile, header: DeltaGenerator, title: DeltaGenerator
) -> None:
    size = file.size_bytes
    if not size:
        _notice("This file is empty.")
    elif file.kind == "table":
        if size <= TABLE_BYTES_MAX or _is_requested(console, file):
            table = console.client.executions.preview_run_table(
                file.run_id, name=file.name, limit=TABLE_ROWS
            )
            _title(title, file, describe_rows(len(table["rows"]), table["row_count"]))
            show_table(table["columns"], table["rows"], file.name)
        if file.job_name:
            with header:
                open_in_sql(console, file.sql, label="Query all days")
    elif file.kind in ("other", "markdown"):
        _show_start(console, file, _read_start(console, file, START_BYTES))
    elif size > SHOWN_BYTES_MAX:
        _read_start(console, file, 1)
        _notice(f"The console shows files of up to {file_size(SHOWN_BYTES_MAX)}.")
    elif size <= LOADED_BYTES_MAX or _is_requested(console, file):
        _show_whole(file, console.client.read_file(file.run_id, file.name))


def _read_start(console: Console, file: ResultFile, size_bytes: int) -> bytes:
    """Return the beginning of a file. This also finds out whether it has been deleted."""
    query, headers = {"name": file.name}, {"Range": f"bytes=0-{size_bytes - 1}"}
    return console.client.send("GET", file.download_path, query, headers=headers).content


def _is_requested(console: Console, file: ResultFile) -> bool:
    """Return whether the user has asked to see a large file, and offer that otherwise."""
    key = f"_requested_{file.key}"
    if key in st.session_state:
        return True
    _read_start(console, file, 1)
    with st.container(border=True, horizontal=True, vertical_alignment="center"):
        st.caption("This file is large, and may take a while to load.", width="stretch")
        st.button(
            "Show file",
            key=f"show_{file.key}",
            on_click=st.session_state.update,
            args=({key: True},),
        )
    return False


def _show_start(console: Console, file: ResultFile, start: bytes) -> None:
    if not is_text(start):
        _notice("There is no preview for this type of file.")
    elif file.kind == "markdown":
        with st.container(border=True, key=f"document_{file.key}"):
            previews.show_markdown(previews.decode(start), _image_finder(console, file))
    else:
        previews.show_text(previews.decode(start), previews.language_of(file.name))


def _image_finder(console: Console, document: ResultFile) -> Callable[[str], str]:
    """Return a function that turns the path of an image beside a document into a data URL."""
    bytes_left, reads_left = LOADED_BYTES_MAX, DOCUMENT_IMAGES_MAX

    def find_image(path: str) -> str:
        nonlocal bytes_left, reads_left
        if bytes_left <= 0 or reads_left <= 0:
            return path
        reads_left -= 1
        name = posixpath.normpath(posixpath.join(posixpath.dirname(document.name), unquote(path)))
        image = replace(document, listed=document.listed | {"name": name})
        try:
            content = _read_start(console, image, bytes_left)
            bytes_left -= len(content)
            return previews.image_url(content) if bytes_left else path
        except ApiError, previews.UnreadableFileError:  # the browser shows its description
            return path

    return find_image


def _show_whole(file: ResultFile, content: bytes) -> None:
    name, key = file.name, f"view_{file.key}"
    if file.kind == "image":
        previews.show_image(content, name)
    elif file.kind == "json":
        _show_json(previews.decode(content), name, key)
    elif file.kind == "notebook":
        show_notebook(content, name=name, key=key)
    else:
        # A page often fills whatever height it gets, so it cannot say how much it needs.
        height = DOCUMENT_HEIGHT_PX if file.kind == "html" else None
        sandboxed_frame(previews.decode(content), title=name, key=key, height_px=height)


def _show_json(text: str, name: str, key: str) -> None:
    try:
        document = json.loads(text)
    except ValueError:  # it may have one document on each line
        previews.show_text(text, "json")
        return
    if previews.is_figure(document):
        previews.show_figure(document, alt=name, key=key)
    elif len(text) > previews.TEXT_CHARS_MAX:
        previews.show_text(text, "json")
    else:
        previews.show_text(json.dumps(document, indent=2, ensure_ascii=False), "json")


def _download(console: Console, file: ResultFile) -> None:
    """Offer a file's download, or the command that saves it if it is too large for the console."""
    key, icon = f"download_{file.key}", ":material/download:"
    if file.size_bytes > DOWNLOAD_MB_MAX * 1_000_000:
        with st.popover("Download", icon=icon, type="tertiary", key=key):
            st.caption(f"The console downloads up to {DOWNLOAD_MB_MAX} MB. Use this command:")
            command = ["chronosctl", "run", "files", file.run_id, file.name, "--to", "."]
            st.code(shlex.join(command), language=None, wrap_lines=True)
        return
    download, query = console.client.download, {"name": file.name}
    st.download_button(
        "Download",
        lambda: collect_download(download(file.download_path, query)),
        PurePosixPath(file.name).name,
        "application/octet-stream",  # so that no browser runs it with the console's origin
        key=key,
        on_click="ignore",
        icon=icon,
        type="tertiary",
    )
