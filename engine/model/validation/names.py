"""The names of jobs and namespaces."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final

NAME: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,127}\Z")


def qualified(names: Iterable[str], namespace: str) -> tuple[str, ...]:
    """Return distinct names as `namespace/name`.

    >>> qualified(["load", "etl/load", "ops/close"], "etl")
    ('etl/load', 'ops/close')
    """
    return tuple(dict.fromkeys(name if "/" in name else f"{namespace}/{name}" for name in names))
