"""Configures structlog: one line per event, as JSON or text, with secrets redacted."""

from __future__ import annotations

import logging
import os
import sys
from collections.abc import MutableMapping
from io import TextIOWrapper
from logging.handlers import WatchedFileHandler
from pathlib import Path
from typing import Any, Final

import structlog

from app.config.load import LoggingSettings

SECRET_KEYS: Final = frozenset(
    {"authorization", "password", "token", "api_key", "secret", "x_api_key", "key"}
)

FILE_MODE: Final = 0o640
PRIVATE_MODE: Final = 0o600


def set_up_logging(settings: LoggingSettings, data_dir: Path) -> None:
    """Send the logs of Chronos and its libraries to the configured output and format.

    A log file directly in `data_dir` gets the same private permissions as the node's other files.
    """
    shared: list[Any] = [
        structlog.contextvars.merge_contextvars,
        structlog.stdlib.add_log_level,
        structlog.stdlib.add_logger_name,
        structlog.processors.TimeStamper(fmt="iso", utc=True, key="time"),
        hide_secrets,
    ]
    structlog.configure(
        processors=[
            structlog.stdlib.filter_by_level,
            *shared,
            structlog.processors.StackInfoRenderer(),
            structlog.stdlib.ProcessorFormatter.wrap_for_formatter,
        ],
        logger_factory=structlog.stdlib.LoggerFactory(),
        wrapper_class=structlog.stdlib.BoundLogger,
        cache_logger_on_first_use=True,
    )
    renderer: Any = (
        structlog.processors.JSONRenderer()
        if settings.format == "json"
        # Plain tracebacks: rich ones print local variables, and those may be secrets.
        else structlog.dev.ConsoleRenderer(
            colors=False, exception_formatter=structlog.dev.plain_traceback
        )
    )
    tail: list[Any] = [structlog.stdlib.ProcessorFormatter.remove_processors_meta]
    if settings.format == "json":
        tail.append(structlog.processors.format_exc_info)
    formatter = structlog.stdlib.ProcessorFormatter(
        foreign_pre_chain=shared, processors=[*tail, renderer]
    )
    handler = _handler(settings.output, data_dir)
    handler.setFormatter(formatter)
    root = logging.getLogger()
    root.handlers[:] = [handler]
    root.setLevel(settings.level.upper())
    for name in ("httpx", "httpcore"):  # they log every request, and URLs may be secret
        logging.getLogger(name).setLevel(logging.WARNING)


def hide_secrets(
    _logger: object, _method: str, event: MutableMapping[str, Any]
) -> MutableMapping[str, Any]:
    """Redact the values of log fields whose names indicate credentials."""
    for key in event:
        if key.lower() in SECRET_KEYS:
            event[key] = "***"
    return event


def reopen_logs() -> None:
    """Reopen the log file if it was renamed, as logrotate requests with SIGHUP."""
    for handler in logging.getLogger().handlers:
        if isinstance(handler, _LogFile):
            handler.reopenIfNeeded()
    structlog.get_logger(__name__).info("log file reopened")


class _LogFile(WatchedFileHandler):
    """A log file handler that survives rotation, and creates each new file with `mode`."""

    def __init__(self, path: Path, mode: int):
        self._mode = mode
        super().__init__(path, encoding="utf-8")

    def _open(self) -> TextIOWrapper:
        fresh = not os.path.exists(self.baseFilename)
        stream = super()._open()
        if fresh:
            os.chmod(self.baseFilename, self._mode)
        return stream


def _handler(output: str, data_dir: Path) -> logging.Handler:
    if output in ("stdout", "stderr"):
        return logging.StreamHandler(getattr(sys, output))
    path = Path(output)
    path.parent.mkdir(parents=True, exist_ok=True)
    is_beside = path.parent.resolve() == data_dir.resolve()
    # Elsewhere the file is group-readable, so that log collectors can read it.
    return _LogFile(path, PRIVATE_MODE if is_beside else FILE_MODE)
