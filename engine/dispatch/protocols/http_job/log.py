"""Copies a log that its server only returns as a whole into the log of an attempt."""

from __future__ import annotations

from collections.abc import Iterable
from hashlib import blake2b
from typing import Final

from engine.dispatch.commands.output import Output
from engine.dispatch.remote.log import GAP_NOTICE
from engine.logs.writer import LogWriter

LOG_BYTES_MAX: Final = 32 << 20
"""The largest response with a log. Each one is held in memory, and repeats all earlier lines."""


class PolledLog:
    """Passes on each line once, and redacts it.

    Attributes:
        size: how many bytes of the server's current log have been passed on.
    """

    def __init__(self, log: LogWriter, secrets: Iterable[str]):
        self._output = Output(0, log, secrets)
        self.size = 0
        self._digest = blake2b().digest()

    def update(self, whole: bytes, *, is_final: bool) -> None:
        """Pass on what the server's log has gained since the last call."""
        if not is_final:  # the last line may still change, such as in the middle of a character
            whole = whole[: whole.rfind(b"\n") + 1]
        if not whole:
            return
        if blake2b(whole[: self.size]).digest() != self._digest:
            self._output.notice(GAP_NOTICE)
            self.size = 0
        self._output.stdout.data_received(whole[self.size :])
        self.size, self._digest = len(whole), blake2b(whole).digest()

    def notice(self, text: str) -> None:
        """Add a line from Chronos."""
        self._output.notice(text)

    def finish(self) -> None:
        """Pass on what was held back for redaction. Later lines are discarded."""
        self._output.final_text()
