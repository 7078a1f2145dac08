"""Looks up functions of the C library that Python does not wrap."""

from __future__ import annotations

TYPE_CHECKING = False  # the fork server of commands imports this module, and `typing` is large
if TYPE_CHECKING:
    from collections.abc import Callable
    from ctypes import CDLL

_libraries: list[CDLL] = []


def libc_function(name: str) -> Callable[..., int] | None:
    """Return a function of the C library, or None if the library does not have it."""
    if not _libraries:
        import ctypes

        _libraries.append(ctypes.CDLL(None))
    return getattr(_libraries[0], name, None)
