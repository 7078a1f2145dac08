"""Parses the YAML source of templates and saved queries: size-limited, without aliases."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from app.formats.document import parse
from engine.core import limits
from engine.core.errors import Problem


def read_yaml(
    text: str,
    name: str = "template",
    *,
    is_kept: bool = False,
    warn: Callable[[Problem], None] | None = None,
) -> list[Any]:
    """Return the non-empty YAML documents in a text, in order.

    Raises:
        InvalidDocument: the text is too long, uses an alias, or is not valid YAML.
    """
    return parse(
        text,
        name,
        aliases=False,
        bytes_max=limits.TEMPLATE_TEXT.maximum,
        is_kept=is_kept,
        warn=warn,
    )
