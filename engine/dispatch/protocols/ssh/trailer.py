"""Separates what the script reports after a command's end from the command's standard error."""

from __future__ import annotations

import re
import secrets
from typing import Final

from engine.dispatch.commands.output_file import READ_BYTES

_TIMES: Final = re.compile(rb"(\d{1,9})m *(\d{1,9}(?:[.,]\d*)?)s")


class Trailer:
    """The output of `times` and the file `CHRONOS_OUTPUT`, which the script sends between markers.

    Attributes:
        marker: a random text that begins with a control character.
    """

    def __init__(self) -> None:
        self.marker = f"\x1e{secrets.token_hex(16)}"
        self._held = b""
        self._content: bytes | None = None
        self._is_complete = False

    def take(self, data: bytes) -> bytes:
        """Return the part of the next bytes that the command wrote. Empty data ends the stream."""
        marker = self.marker.encode()
        if self._is_complete:
            return data
        is_end, text = not data, self._held + data
        before, found, after = text.partition(marker)
        start = before.rfind(marker[:1], -len(marker))
        is_cut = not (found or is_end) and start >= 0 and marker.startswith(before[start:])
        before, self._held = (before[:start], before[start:]) if is_cut else (before, b"")
        if self._content is None:
            self._content = b"" if found else None
            return before + (self.take(after) if after else b"")
        self._content = (self._content + before)[: 2 * READ_BYTES]
        self._is_complete = bool(found)
        return after

    def read(self) -> tuple[int, bytes] | None:
        """Return the CPU time in microseconds and the file, unless they were cut short."""
        if not self._is_complete or self._content is None:
            return None
        times, _, file = self._content.partition(b"\n--\n")
        children = _TIMES.findall(times)[2:4]  # the first two are the shell's own
        seconds = sum(60 * int(minutes) + float(s.replace(b",", b".")) for minutes, s in children)
        return round(seconds * 1e6), file
