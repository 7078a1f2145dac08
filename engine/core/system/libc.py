"""Looks up functions of the C library that Python does not wrap."""

from __future__ import annotations

TYPE_CHECKING = False  # the shim of every command imports this module, and `typing` is slow to load
if TYPE_CHECKING:
    from collections.abc import Callable


def libc_function(name: str) -> Callable[..., int] | None:
    """Return a function of the C library, or None if the library does not have it."""
    import ctypes

    return getattr(ctypes.CDLL(None), name, None)
