"""Limits an unexpected error to the one job, run, file or resource that caused it.

A background task wraps its work on each item in `contained`. The supervisor gives every task its
own `ItemFailures` through a context variable, and raises an alarm while any item is failing.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from contextvars import ContextVar
from dataclasses import dataclass
from types import TracebackType
from typing import Final

import structlog

log = structlog.get_logger(__name__)

LOG_INTERVAL_S: Final = 60.0
"""The repeated failures of one item are logged at most once in this interval."""
LOG_BURST: Final = 20
"""A task logs at most this many tracebacks per interval, however many of its items fail."""
EXPIRY_S: Final = 900.0
"""How long a failed item is reported if it is never retried, as when it was deleted."""
RECOVERY_S: Final = 30.0
"""How long a recovered item is still reported, so that the notifier sees its failure."""
ITEMS_MAX: Final = 1000


@dataclass(slots=True)
class ItemFailure:
    """The latest failure of one item in a background task. Times are monotonic seconds."""

    kind: str
    name: str
    expires: float = 0.0
    next_log: float = 0.0
    count: int = 0


class ItemFailures:
    """Thread-safe record of the items that a background task is failing to process."""

    def __init__(self, task: str, now: Callable[[], float] = time.monotonic):
        self._task = task
        self._now = now
        self._lock = threading.Lock()
        self._items: dict[tuple[str, str], ItemFailure] = {}
        self._burst_ends = 0.0
        self._burst_left = 0

    def record_failure(self, kind: str, name: str, error: BaseException) -> None:
        """Record that an item failed, and log the traceback unless it was logged recently."""
        now = self._now()
        with self._lock:
            item = self._items.pop((kind, name), None) or ItemFailure(kind, name)
            self._items[kind, name] = item
            if len(self._items) > ITEMS_MAX:
                del self._items[next(iter(self._items))]
            item.count += 1
            item.expires = now + EXPIRY_S
            if now >= self._burst_ends:
                self._burst_ends, self._burst_left = now + LOG_INTERVAL_S, LOG_BURST
            if now < item.next_log or not self._burst_left:
                return
            item.next_log = now + LOG_INTERVAL_S
            self._burst_left -= 1
        log.error(
            "background task failed to process an item",
            task=self._task,
            kind=kind,
            item=name.encode(errors="backslashreplace").decode(),  # a file name may not be UTF-8
            failures=item.count,
            exc_info=error,
        )

    def record_success(self, kind: str, name: str) -> None:
        """Record that an item succeeded, so that any alarm for it can resolve."""
        if self._items and (item := self._items.get((kind, name))):
            item.expires = min(item.expires, self._now() + RECOVERY_S)

    def current(self) -> list[ItemFailure]:
        """Return the items that count as failing, with the most recent failure last."""
        now = self._now()
        with self._lock:
            self._items = {key: item for key, item in self._items.items() if item.expires > now}
            return list(self._items.values())


item_failures: Final = ContextVar("item_failures", default=ItemFailures("unsupervised"))  # noqa: B039
"""The failures of the running task. Outside a supervisor they are only logged."""


class contained:  # noqa: N801  # named like `contextlib.suppress`
    """Context manager that reports and suppresses an `Exception` raised for one item.

    Args:
        kind: what the item is, such as "job", "run", "file" or "budget".
        name: which item it is.

    Attributes:
        error: the exception that was suppressed, or None if the block succeeded.
    """

    __slots__ = ("_kind", "_name", "error")

    def __init__(self, kind: str, name: str):
        self._kind = kind
        self._name = name
        self.error: Exception | None = None

    def __enter__(self) -> contained:
        return self

    def __exit__(
        self,
        error_type: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> bool:
        if error is None:
            item_failures.get().record_success(self._kind, self._name)
        elif isinstance(error, Exception):
            self.error = error
            report_item_failure(self._kind, self._name, error)
        return self.error is not None


def report_item_failure(kind: str, name: str, error: BaseException) -> None:
    """Report an item's error that the caller has already caught, as `contained` would."""
    item_failures.get().record_failure(kind, name, error)


def report_item_success(kind: str, name: str) -> None:
    """Report that an item was processed or no longer exists, so its alarm can resolve."""
    item_failures.get().record_success(kind, name)


def describe_error(error: BaseException) -> str:
    """Format an unexpected exception as a short text to store as a failure's reason.

    >>> describe_error(ZeroDivisionError("division by zero"))
    'ZeroDivisionError: division by zero'
    """
    return f"{type(error).__name__}: {error}"[:500].encode(errors="backslashreplace").decode()
