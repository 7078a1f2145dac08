"""The fonts of PDF reports, and the choice of one for each character.

Latin, Greek, Cyrillic and Georgian text is drawn with an embedded font. Chinese, Japanese and
Korean use the standard fonts that PDF viewers provide.
"""

from __future__ import annotations

import io
import unicodedata
from functools import cache
from html import escape
from itertools import groupby
from typing import Final

import pymupdf_fonts
from reportlab.pdfbase import pdfmetrics
from reportlab.pdfbase.cidfonts import UnicodeCIDFont
from reportlab.pdfbase.ttfonts import TTFont

REGULAR, BOLD, MONOSPACE = "figo", "figbo", "cascadia"
MISSING: Final = "\u25a1"
"""Stands for a character that no font has, or that belongs to a right-to-left script."""
_EAST_ASIAN: Final = {
    "HeiseiKakuGo-W5": "shift_jis",
    "STSong-Light": "gbk",
    "HYGothic-Medium": "euc_kr",
}
"""Each font, and an encoding with the characters that it covers."""


@cache
def register_fonts() -> dict[str, TTFont]:
    """Make all fonts available, and return the embedded ones."""
    names = (REGULAR, BOLD, MONOSPACE)
    embedded = {name: TTFont(name, io.BytesIO(pymupdf_fonts.myfont(name))) for name in names}
    for font in (*embedded.values(), *map(UnicodeCIDFont, _EAST_ASIAN)):
        pdfmetrics.registerFont(font)
    return embedded


def font_runs(text: str, font: str) -> list[tuple[str, str]]:
    """Split a text into parts, each with the font that can draw it."""
    text = unicodedata.normalize("NFC", text)
    parts = (("".join(part), name) for name, part in groupby(text, lambda c: _font_of(c, font)))
    return [(part, name) if name else (MISSING * len(part), REGULAR) for part, name in parts]


def markup(text: str, font: str) -> str:
    """Return a text in ReportLab's markup, in which it can only appear as text."""
    return "".join(
        escape(part) if name == font else f'<font name="{name}">{escape(part)}</font>'
        for part, name in font_runs(text, font)
    )


@cache
def _font_of(character: str, preferred: str) -> str:
    if character.isspace():
        return preferred
    if unicodedata.bidirectional(character) in ("R", "AL"):
        return ""
    for name in (preferred, REGULAR):
        if ord(character) in register_fonts()[name].face.charToGlyph:
            return name
    covering = (name for name, codec in _EAST_ASIAN.items() if character.encode(codec, "ignore"))
    return next(covering, "") if character.isprintable() else ""
