"""Captures a command's standard output for the workflow steps that refer to it."""

from __future__ import annotations

from collections.abc import Iterable

from engine.core import limits
from engine.dispatch.secrets.redactor import redact_output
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

    @property
    def data(self) -> bytes:
        """The bytes that have been collected so far, without redaction."""
        return bytes(self._data)

    def add(self, data: bytes) -> None:
        """Append a chunk of standard output, unless the buffer has overflowed."""
        if not self.is_overflowing:
            self._data += data

    def step_output(self) -> str:
        """Return the encoded output, redacted and without surrounding whitespace."""
        if self.is_overflowing:
            return TOO_LARGE
        text = self._data.decode(errors="replace").replace("\x00", "\ufffd")
        return redact_output(text_output(text.strip()), self._secrets)
