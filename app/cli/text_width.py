"""Measures text in the columns of a terminal, in which a Chinese character takes two."""

from __future__ import annotations

import unicodedata


def text_width(text: str) -> int:
    """Return the number of columns that a text takes."""
    return len(text) if text.isascii() else sum(map(_character_width, text))


def _character_width(character: str) -> int:
    if unicodedata.category(character) in ("Mn", "Me", "Cf"):  # accents and invisible marks
        return 0
    return 2 if unicodedata.east_asian_width(character) in ("W", "F") else 1


def padded(text: str, width: int) -> str:
    """Return a text with as many spaces after it as fill the width."""
    return text + " " * (width - text_width(text))


def start_of(text: str, width: int) -> str:
    """Return the longest start of a text that fits the width."""
    for index, character in enumerate(text):
        width -= _character_width(character)
        if width < 0:
            return text[:index]
    return text


def wrapped_lines(text: str, width: int, *, breaks_words: bool) -> list[str]:
    """Wrap a text at its spaces, and anywhere in a script that has none, such as Chinese."""
    lines = list[str]()
    for word in text.split():
        if lines and text_width(f"{lines[-1]} {word}") <= width:
            lines[-1] += f" {word}"
            continue
        rest = word
        while (breaks_words or not word.isascii()) and text_width(rest) > width:
            lines.append(start_of(rest, width) or rest[0])
            rest = rest.removeprefix(lines[-1])
        lines.append(rest)
    return lines
