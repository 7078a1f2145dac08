"""An asyncio loop with virtual time, which jumps to the next timer when it is idle.

Everything runs in one thread in a fixed order, so a seed reproduces a run exactly.
"""

from __future__ import annotations

import asyncio
import contextvars
from collections.abc import Callable
from typing import Any


class _VirtualSelector:
    """Replacement for a selector that advances virtual time instead of waiting."""

    def __init__(self, loop: VirtualLoop):
        self._loop = loop

    def select(self, timeout: float | None) -> list[Any]:
        assert timeout is not None, "nothing will ever happen again"
        self._loop.passed += timeout
        return []

    def close(self) -> None:
        """There is nothing to close."""


class VirtualLoop(asyncio.base_events.BaseEventLoop):
    """An event loop whose time is `passed`, in seconds from 0. Executor calls run inline."""

    def __init__(self) -> None:
        super().__init__()
        self.passed = 0.0
        self._selector = _VirtualSelector(self)
        self._clock_resolution = 1e-6

    def time(self) -> float:
        return self.passed

    def run_in_executor(self, _executor: Any, func: Callable[..., Any], *args: Any) -> Any:
        future = self.create_future()
        try:
            future.set_result(func(*args))
        except BaseException as error:
            future.set_exception(error)
        return future

    def call_soon_threadsafe(
        self, callback: Any, *args: Any, context: contextvars.Context | None = None
    ) -> asyncio.Handle:
        return self.call_soon(callback, *args, context=context)

    def _process_events(self, event_list: list[Any]) -> None:
        """There are no I/O events."""

    def _write_to_self(self) -> None:
        """There is no other thread to wake."""
