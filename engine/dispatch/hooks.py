"""Hooks through which users' code can change a request or the verdict on its response.

Hooks run in their own threads. The dispatch thread never waits for them.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Protocol

from engine.dispatch.dispatcher import Request, Unsendable
from engine.model.runs.execution import AttemptResult


class DispatchHooks(Protocol):
    """Hooks that run before an attempt is sent and after its response arrives.

    They may be called in the dispatch thread, so they never block.
    """

    def has_hooks(self) -> bool:
        """Return whether any attempt may have hooks. This is called once for many attempts."""
        ...

    def prepares(self, request: Request) -> bool:
        """Return whether a hook must prepare this attempt before it is queued for a slot."""
        ...

    def prepare(self, request: Request, then: Callable[[Request | Unsendable], None]) -> None:
        """Run the request hooks, then call `then` once, in any thread, with what to send."""
        ...

    def judges(self, request: Request) -> bool:
        """Return whether a hook must evaluate this attempt's response before it is recorded."""
        ...

    def judge(
        self, request: Request, result: AttemptResult, then: Callable[[AttemptResult], None]
    ) -> None:
        """Run the response hooks, then call `then` once, in any thread, with the final result."""
        ...


class NoHooks:
    """Dispatch hooks that do nothing, used when no plugins are configured."""

    def has_hooks(self) -> bool:
        return False

    def prepares(self, request: Request) -> bool:
        return False

    def prepare(self, request: Request, then: Callable[[Request | Unsendable], None]) -> None:
        then(request)

    def judges(self, request: Request) -> bool:
        return False

    def judge(
        self, request: Request, result: AttemptResult, then: Callable[[AttemptResult], None]
    ) -> None:
        then(result)
