"""Observes the records of `logging` without changing how the application's logging behaves."""

from __future__ import annotations

import logging
import threading
from collections.abc import Callable
from typing import Final

_FORMATTER: Final = logging.Formatter("%(levelname)s %(name)s: %(message)s")
_lock = threading.Lock()
_is_installed = False


class RecordText(str):
    """A line of a run's log that comes from `logging`. It is never part of the run's result."""

    __slots__ = ()


def observe_records(find_log: Callable[[], Callable[[str], None] | None]) -> None:
    """Copy each record to the log that `find_log` returns, if any. Only the first call counts.

    A handler on the root logger would disable `logging.basicConfig` and the default output to
    standard error, and `dictConfig` would remove it. A record factory would see a record before
    the filters that redact it. Therefore, this wraps the method that calls the handlers.
    """
    global _is_installed  # noqa: PLW0603  # `logging` belongs to the whole process
    with _lock:
        if _is_installed:
            return
        _is_installed = True
        call_handlers = logging.Logger.callHandlers

        def call_handlers_and_copy(self: logging.Logger, record: logging.LogRecord) -> None:
            call_handlers(self, record)
            if log := find_log():
                log(RecordText(_format(record)))

        logging.Logger.callHandlers = call_handlers_and_copy  # type: ignore[method-assign]


def _format(record: logging.LogRecord) -> str:
    try:
        return _FORMATTER.format(record)
    except Exception as error:  # as with any handler, a wrong format must not fail the caller
        return f"{record.levelname} {record.name}: cannot format a message: {error}"
