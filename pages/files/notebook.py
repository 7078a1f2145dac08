"""Shows the cells of a Jupyter notebook with their outputs."""

from __future__ import annotations

import base64
from typing import Any, Final

import msgspec
import streamlit as st

from app.console.widgets.format import plain
from engine.model.runs.log_text import plain_lines
from pages.files.frame import sandboxed_frame
from pages.files.previews import (
    UnreadableFileError,
    show_figure,
    show_image,
    show_markdown,
    show_text,
)

PARTS_PER_PAGE: Final = 60
"""The number of sources and outputs that are shown at a time."""
TRACEBACK_CHARS_MAX: Final = 10_000
PLOTLY: Final = "application/vnd.plotly.v1+json"
_PAPERMILL_NOTE: Final = "papermill-error-cell-tag"
"""The tag of the cells in which papermill points to an error, in raw HTML."""

Lines = str | list[str]


class Output(msgspec.Struct):
    """A stream has `text`, an error has a `traceback`, and any other output has `data`."""

    output_type: str
    text: Lines = ""
    data: dict[str, Any] = {}
    ename: str = ""
    evalue: str = ""
    traceback: list[str] = []


class CellMetadata(msgspec.Struct):
    tags: list[str] = []


class Cell(msgspec.Struct):
    cell_type: str
    source: Lines = ""
    outputs: list[Output] = []
    metadata: CellMetadata = msgspec.field(default_factory=CellMetadata)


class Language(msgspec.Struct):
    name: str = "python"


class NotebookMetadata(msgspec.Struct):
    language_info: Language = msgspec.field(default_factory=Language)


class Notebook(msgspec.Struct):
    """The fields of nbformat 4 that the console shows."""

    cells: list[Cell]
    metadata: NotebookMetadata = msgspec.field(default_factory=NotebookMetadata)


def show_notebook(content: bytes, *, name: str, key: str) -> None:
    """Show a notebook, with the error that ended it at the top."""
    try:
        notebook = msgspec.json.decode(content, type=Notebook)
    except msgspec.DecodeError as error:
        raise UnreadableFileError(f"it is not a notebook ({error})") from error
    # Papermill adds cells that point to the error, which is shown at the top here instead.
    cells = [cell for cell in notebook.cells if _PAPERMILL_NOTE not in cell.metadata.tags]
    parts = list[Cell | Output]()
    for cell in cells:
        parts.append(cell)
        parts += _outputs_of(cell)
    if errors := [part for part in parts if isinstance(part, Output) and part.ename]:
        st.markdown(
            f":red[A cell failed: {plain(f'{errors[-1].ename}: {errors[-1].evalue}'[:300])}]"
        )
    # The container is created first, so that the page numbers appear below the cells.
    body, first = st.container(gap="xsmall"), 0
    if len(parts) > PARTS_PER_PAGE:
        page = st.pagination(-(-len(parts) // PARTS_PER_PAGE), key=f"{key}_page")
        first = (page - 1) * PARTS_PER_PAGE
    with body:
        for index, part in enumerate(parts[first : first + PARTS_PER_PAGE], first):
            if isinstance(part, Output):
                with st.container(key=f"cell_output_{key}_{index}"):
                    _output(part, f"An output of {name}", f"{key}_{index}")
            elif part.cell_type == "markdown":
                show_markdown(_joined(part.source))
            elif source := _joined(part.source).strip():
                show_text(source, notebook.metadata.language_info.name)


def _outputs_of(cell: Cell) -> list[Output]:
    """Return a cell's outputs with adjacent streams joined, because each flush makes one."""
    outputs: list[Output] = []
    for output in cell.outputs:
        if output.output_type != "stream":
            outputs.append(output)
        elif outputs and outputs[-1].output_type == "stream" and isinstance(outputs[-1].text, list):
            outputs[-1].text.append(_joined(output.text))
        else:
            outputs.append(Output("stream", [_joined(output.text)]))
    return outputs


def _output(output: Output, title: str, key: str) -> None:
    """Show an output in its richest form, or as text if that form is damaged."""
    data = output.data
    bitmaps = [data[kind] for kind in data if kind.startswith("image/") and "svg" not in kind]
    try:
        if isinstance(data.get(PLOTLY), dict):
            show_figure(data[PLOTLY], alt=title, key=key)
        elif bitmaps:
            show_image(base64.b64decode(_joined(bitmaps[0])), title)
        elif html := data.get("text/html") or data.get("image/svg+xml"):
            sandboxed_frame(_joined(html), title=title, key=key)
        elif markdown := data.get("text/markdown") or data.get("text/latex"):
            show_markdown(_joined(markdown))
        else:
            _text_output(output)
    except ValueError, TypeError:
        st.caption("This output is damaged.")
        _text_output(output)


def _text_output(output: Output) -> None:
    text = "\n".join(output.traceback) or _joined(output.text or output.data.get("text/plain", ""))
    text = "\n".join(plain_lines(text))
    if output.traceback:  # a box that scrolls would hide the error, which is at the end
        st.code(text[-TRACEBACK_CHARS_MAX:], language=None, wrap_lines=True)
    elif text:
        show_text(text)


def _joined(text: object) -> str:
    return "".join(map(str, text)) if isinstance(text, list) else str(text)
