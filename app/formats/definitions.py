"""Parses the YAML source of templates and saved queries: size-limited, without aliases."""

from __future__ import annotations

from typing import Any

from app.formats.document import parse
from engine.core import limits


def read_yaml(text: str, name: str = "template", *, is_kept: bool = False) -> list[Any]:
    """Return the non-empty YAML documents in a text, in order.

    Raises:
        InvalidDocument: the text is too long, uses an alias, or is not valid YAML.
    """
    return parse(text, name, aliases=False, bytes_max=limits.TEMPLATE_TEXT.maximum, is_kept=is_kept)
