"""Libraries that many modules refer to but few nodes use, imported on first use.

`from engine.core.lazy_imports import httpx` replaces `import httpx`. Reading an attribute imports
the library, so a module that uses it in a constant or a base class gains nothing.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

__all__ = ["httpx", "jwt"]


class _LazyModule:
    """A proxy that imports its module when an attribute is read."""

    def __init__(self, name: str):
        self._name = name

    def __getattr__(self, attribute: str) -> Any:
        return getattr(import_module(self._name), attribute)


if TYPE_CHECKING:
    import httpx
    import jwt
else:
    httpx = _LazyModule("httpx")
    jwt = _LazyModule("jwt")
