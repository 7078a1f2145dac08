"""Recognizes images and text by their first bytes, without decoding them."""

from __future__ import annotations

import re
from typing import Final

_IMAGE_SIGNATURES: Final = {
    "image/png": rb"\x89PNG",
    "image/jpeg": rb"\xff\xd8\xff",
    "image/gif": rb"GIF8[79]a",
    "image/webp": rb"(?s)RIFF....WEBP",
}


def bitmap_type(content: bytes) -> str:
    """Return the media type of a PNG, JPEG, GIF or WebP image, or "" for anything else."""
    matching = (kind for kind, start in _IMAGE_SIGNATURES.items() if re.match(start, content))
    return next(matching, "")


def is_text(content: bytes) -> bool:
    """Return whether a file, or its beginning, looks like text."""
    start = content[:4096].decode(errors="replace")
    return "\0" not in start and start.count("\ufffd") <= 1 + len(start) // 20
