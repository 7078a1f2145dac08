"""Captures a command's standard output for the workflow steps that refer to it."""

from __future__ import annotations

import asyncio
import codecs
from collections.abc import Iterable
from typing import cast

from engine.core import limits
from engine.dispatch.commands.output import Output, Source
from engine.dispatch.secrets.redactor import StreamRedactor, redact_data
from engine.model.workflows.step_output import TOO_LARGE, text_output


class StdoutBuffer:
    """Collects standard output until it exceeds the size limit of a step's output."""

    def __init__(self, secrets: Iterable[str]):
        self._secrets = tuple(secrets)
        self._data = bytearray()

    @property
    def is_overflowing(self) -> bool:
        """Whether the command has written more output than a workflow step can pass on."""
        return len(self._data) > limits.STEP_OUTPUT.maximum

    def add(self, data: bytes) -> None:
        """Append a chunk of standard output, unless the buffer has overflowed."""
        if not self.is_overflowing:
            self._data += data

    def step_output(self) -> str:
        """Return the encoded output, redacted and without surrounding whitespace."""
        if self.is_overflowing:
            return TOO_LARGE
        text = self._data.decode(errors="replace").replace("\x00", "\ufffd")
        return text_output(redact_data(text, self._secrets).strip())


class StdoutReader(asyncio.Protocol):
    """Reads standard output into a buffer, and copies it to the log that users see.

    Args:
        log: receives standard error directly. Each stream is decoded and redacted separately,
            because a character or a secret can span two chunks.
        secrets: are redacted.
        sensitive: are redacted only in the log.
    """

    def __init__(self, log: Output, secrets: Iterable[str], sensitive: Iterable[str] = ()):
        secrets = tuple(secrets)
        self._log = log
        self._buffer = StdoutBuffer(secrets)
        self._redactor = StreamRedactor((*secrets, *sensitive))
        self._decode = codecs.getincrementaldecoder("utf-8")(errors="replace").decode
        self._source: Source | None = None
        self.closed = asyncio.Event()
        """Set at the end of the stream."""

    def connection_made(self, transport: asyncio.BaseTransport | Source) -> None:
        self._source = cast(Source, transport)

    def data_received(self, data: bytes) -> None:
        self._buffer.add(data)
        # A pause within the limit could leave the end of the output unread when the command exits.
        if self._buffer.is_overflowing:
            self._log.throttle(self._source, len(data))
        self._log.append(self._redactor.feed(self._decode(data)), len(data))

    def connection_lost(self, exc: Exception | None) -> None:
        self.closed.set()

    def finish(self) -> str:
        """Flush buffered standard output to the log, and return the workflow step's output.

        Call it before `Output.final_text`.
        """
        self._log.append(
            self._redactor.feed(self._decode(b"", final=True)) + self._redactor.flush(), 0
        )
        return self._buffer.step_output()
