"""Decodes the files that users upload to the console, and shows any problems with them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import streamlit as st

from app.console.widgets.format import plain
from app.formats.text import ENCODING_OPTION, NotUnicode, decode
from engine.core.errors import InvalidDocument, Problem

if TYPE_CHECKING:
    from streamlit.runtime.uploaded_file_manager import UploadedFile

ENCODINGS: Final = {
    "": "Unicode",
    "cp1252": "Windows, Western (cp1252)",
    "cp1250": "Windows, Central European (cp1250)",
    "cp1251": "Windows, Cyrillic (cp1251)",
    "cp1253": "Windows, Greek (cp1253)",
    "cp1254": "Windows, Turkish (cp1254)",
    "iso8859-1": "ISO 8859-1, Western",
    "iso8859-2": "ISO 8859-2, Central European",
    "iso8859-15": "ISO 8859-15, Western with €",
    "cp850": "DOS, Western (cp850)",
    "mac-roman": "Mac, Western",
    "shift_jis": "Shift JIS, Japanese",
    "gb18030": "GB 18030, Chinese",
    "big5": "Big5, Chinese",
    "euc-kr": "EUC-KR, Korean",
}
"""The text encodings that the user can choose. Legacy encodings cannot be detected."""


def uploaded_text(file: UploadedFile, declared: str = "") -> str | None:
    """Return an uploaded file's text, or show why it cannot be read and return None.

    If the file is not Unicode, the user is asked for its encoding.

    Args:
        file: the uploaded file.
        declared: the encoding that the file's own format specifies.
    """
    try:
        text = decode(file.getvalue(), file.name, resolve_encoding(file, declared))
    except InvalidDocument as error:
        show_file_problems(error)
        return None
    if not text.strip():
        problem = Problem(file.name, "is empty", "save or download it again")
        show_file_problems(InvalidDocument([problem]))
        return None
    return text


def resolve_encoding(file: UploadedFile, declared: str = "") -> str:
    """Return the declared encoding if it decodes the file; otherwise ask the user for one."""
    try:
        decode(file.getvalue(), file.name, declared)
    except NotUnicode:
        return encoding_choice(f"encoding_{file.file_id}")
    except InvalidDocument:
        pass  # reported when the file is read
    return declared


def encoding_choice(key: str) -> str:
    """Show the text encoding selector, and return the choice, or "" for Unicode."""
    return st.selectbox(
        "Encoding",
        list(ENCODINGS),
        format_func=ENCODINGS.__getitem__,
        key=key,
        help="The encoding of a file that is not Unicode. Chronos never guesses it.",
    )


def show_file_problems(error: InvalidDocument, selector_place: str = "") -> None:
    """Show the problems with a file, each with a hint on how to fix it.

    `selector_place` ends the hint for another encoding, if its selector is not in sight.
    """
    lines = []
    for problem in error.problems:
        line = f"- **{plain(problem.field)}**: {plain(problem.reason)}"
        hint = problem.hint.replace(ENCODING_OPTION, selector_place)
        lines.append(f"{line} ({plain(hint)})" if hint else line)
    st.error("\n".join(lines), icon=":material/error:")
