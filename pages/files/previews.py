"""Shows an image, a text, Markdown or a Plotly figure that a job wrote."""

from __future__ import annotations

import base64
import re
from collections.abc import Callable, Mapping
from pathlib import PurePosixPath
from typing import Any, Final

import orjson
import plotly.graph_objects as go
import streamlit as st

from analytics.charts.parts import CONFIG
from app.console.chart import TRACE_TYPES, plotly_figure
from engine.files.media import bitmap_type

TEXT_CHARS_MAX: Final = 100_000
"""A browser takes seconds to format a longer text."""
SHORT_LINES_MAX: Final = 14
HEIGHT_PX: Final = 340
FIGURE_HEIGHT_PX: Final = 240
"""The height of a preview that scrolls, and of a figure that does not set its own."""
_LANGUAGES: Final = {
    ".py": "python",
    ".r": "r",
    ".jl": "julia",
    ".sh": "bash",
    ".sql": "sql",
    ".js": "javascript",
    ".json": "json",
    ".jsonl": "json",
    ".toml": "toml",
    ".yaml": "yaml",
    ".yml": "yaml",
}
_CODE_OR_PRICE: Final = re.compile(
    r"(?s)(```.*?(?:```|\Z)|`[^`\n]*`|\$\$|\\\$)|\$(?=\d[\d,.]*+(?![$^_\\]))"
)
_LOCAL_IMAGE: Final = re.compile(r"(!\[[^\]\n]{0,500}\]\()([^\s():]{1,1000})(?=[ )])")


class UnreadableFileError(ValueError):
    """A file's content is not what its name says."""


def suffix_of(name: str) -> str:
    return PurePosixPath(name).suffix.lower()


def language_of(name: str) -> str | None:
    """Return the language in which a file is highlighted, if it has one."""
    return _LANGUAGES.get(suffix_of(name))


def decode(content: bytes) -> str:
    return content.decode("utf-8-sig", errors="replace")


def show_image(content: bytes, alt: str) -> None:
    """Show a bitmap. Only the browser decodes it, because it may expand to gigabytes."""
    st.image(image_url(content), alt=alt)


def image_url(content: bytes) -> str:
    """Return a bitmap as a data URL, or raise `UnreadableFileError`."""
    if not (media_type := bitmap_type(content)):
        raise UnreadableFileError("it is not a PNG, JPEG, GIF or WebP image")
    return f"data:{media_type};base64,{base64.b64encode(content).decode()}"


def show_text(text: str, language: str | None = None) -> None:
    """Show the beginning of a text, in a box that scrolls if the text is long."""
    is_long = text.count("\n") > SHORT_LINES_MAX
    st.code(text[:TEXT_CHARS_MAX], language=language, height=HEIGHT_PX if is_long else "content")
    note_if_shortened(text)


def show_markdown(text: str, find_image: Callable[[str], str] = str) -> None:
    """Show the beginning of a Markdown text. HTML in it is shown as text.

    `find_image` returns the URL of an image that the text names by a relative path.
    """
    shown = escape_prices(text[:TEXT_CHARS_MAX])
    st.markdown(_LOCAL_IMAGE.sub(lambda link: link[1] + find_image(link[2]), shown), anchors=False)
    note_if_shortened(text)


def escape_prices(markdown: str) -> str:
    r"""Escape the dollar signs of amounts. Streamlit would show a formula between two of them.

    >>> print(escape_prices("From $5 to $7.50, by `$1` and $2^n$"))
    From \$5 to \$7.50, by `$1` and $2^n$
    """
    return _CODE_OR_PRICE.sub(lambda match: match[1] or r"\$", markdown)


def note_if_shortened(text: str) -> None:
    if len(text) > TEXT_CHARS_MAX:
        st.caption("This is only the beginning. Download the file to see the rest.")


def is_figure(document: object) -> bool:
    """Return whether a JSON document is a Plotly figure."""
    return (
        isinstance(document, dict)
        and isinstance(document.get("layout"), dict)
        and isinstance(document.get("data"), list)
        and all(isinstance(trace, dict) for trace in document["data"])
    )


def show_figure(document: Mapping[str, Any], *, alt: str, key: str) -> None:
    """Show a Plotly figure, without the properties that only other versions of Plotly know."""
    # Validating a template takes longer than all the rest, and the browser does it again.
    template = document["layout"].get("template")
    figure = _validated(document, document["layout"] | {"template": {}})
    height = min(int(figure.layout.height or FIGURE_HEIGHT_PX), 3 * HEIGHT_PX)
    traces = [*figure.data, *(trace for frame in figure.frames for trace in frame.data)]
    if not TRACE_TYPES.issuperset(trace.type for trace in traces):
        # Maps and 3D need Streamlit's copy of Plotly, which is three times as large.
        whole = _validated(document, document["layout"])
        st.plotly_chart(whole, height=height, key=key, alt=alt, config=CONFIG)
        return
    drawn = orjson.loads(figure.update_layout(height=height, width=None).to_json())
    drawn["layout"]["template"] = template if isinstance(template, dict) else {}
    plotly_figure(drawn, key=key, alt=alt)


def _validated(document: Mapping[str, Any], layout: Mapping[str, Any]) -> go.Figure:
    parts = {"data": document["data"], "layout": layout, "frames": document.get("frames")}
    try:
        return go.Figure(parts, skip_invalid=True)
    except Exception as error:  # Plotly raises errors of many types for odd documents
        raise UnreadableFileError("it is not a valid Plotly figure") from error
