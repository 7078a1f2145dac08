"""Reads a container's log across broken streams and rotations, by the timestamps of its lines."""

from __future__ import annotations

import asyncio
import re
from collections.abc import AsyncGenerator, Callable
from contextlib import aclosing
from datetime import datetime
from functools import lru_cache
from typing import Final

from engine.dispatch.commands.output import Output
from engine.dispatch.commands.stdout import StdoutBuffer
from engine.logs.frames import Stream

GAP_NOTICE: Final = "[the log was rotated; some output may be missing]"
CUT_WARNING: Final = "the rest of the log could not be read"
CUT_NOTICE: Final = f"[{CUT_WARNING}]"
SILENCE_S: Final = 30.0
"""How long a log stream may be silent before it is reopened, in case its connection is dead."""
_TIMESTAMP: Final = re.compile(rb"(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d+))?(Z|[+-]\d\d:\d\d) ")

type Timestamp = tuple[int, bytes]
"""Unix seconds, and nine decimal places."""
type Entries = list[tuple[Timestamp | None, bytes, Stream]]
"""Pieces of a log. One without a timestamp continues the piece before it."""


def split_timestamp(line: bytes) -> tuple[Timestamp | None, bytes]:
    """Separate a line of a log from the timestamp that the server has put before it.

    >>> split_timestamp(b"1970-01-01T01:00:02.5+01:00 done")
    ((2, b'500000000'), b'done')
    """
    if (match := _TIMESTAMP.match(line)) is None:
        return None, line
    return (_seconds(match[1] + match[3]), (match[2] or b"").ljust(9, b"0")), line[match.end() :]


@lru_cache(maxsize=64)
def _seconds(time: bytes) -> int:
    return int(datetime.fromisoformat(time.decode()).timestamp())


class RemoteLog:
    """Passes each byte of one log to `output` once, however often the log is opened.

    Args:
        captured: also receives the log.

    Attributes:
        has_gap: whether the log was rotated while it was not being read.
    """

    def __init__(self, output: Output, captured: StdoutBuffer | None = None):
        self._output = output
        self.captured = captured
        self._parts: list[bytes] = []
        self._stream = Stream.STDOUT
        self._lock = asyncio.Lock()
        self._first: Timestamp | None = None
        self._newest: Timestamp | None = None
        self._offset = 0
        """The bytes read since the first line that has the newest timestamp."""
        self._to_skip = 0
        self._is_seeking = False
        """Whether the open stream has yet to reach the newest timestamp."""
        self.has_gap = False

    async def read(self, open_log: Callable[[int], AsyncGenerator[Entries]]) -> None:
        """Read on from the last position. `open_log` takes the Unix time to start at, or 0."""
        async with self._lock:
            # Standard output and standard error are stamped separately, so order is not strict.
            since = self._newest[0] - 1 if self._newest else 0
            self._to_skip, self._is_seeking = self._offset, self._newest is not None
            async with aclosing(open_log(since)) as stream:
                async for entries in stream:
                    for timestamp, data, source in entries:
                        self._add(self._unread(timestamp, data), source)
                    self._flush()
                    await asyncio.shield(self._output.log.backlog or asyncio.sleep(0))

    def _add(self, data: bytes, stream: Stream) -> None:
        if stream is not self._stream:
            self._flush()
            self._stream = stream
        self._parts.append(data)

    def _flush(self) -> None:
        data, self._parts = b"".join(self._parts), []
        is_stderr = self._stream is Stream.STDERR
        (self._output.stderr if is_stderr else self._output.stdout).data_received(data)
        if self.captured:
            self.captured.add(data)

    async def is_rotated(self, whole: AsyncGenerator[Entries]) -> bool:
        """Return whether a stream of the whole log no longer begins as the log once did."""
        async with aclosing(whole):
            async for entries in whole:
                if entries:
                    return entries[0][0] != self._first
        return self._first is not None

    def _unread(self, timestamp: Timestamp | None, data: bytes) -> bytes:
        if timestamp and (self._newest is None or timestamp > self._newest):
            self._first = self._first or timestamp
            is_gap, self._is_seeking = self._is_seeking or self._to_skip > 0, False
            self.has_gap |= is_gap
            self._newest, self._offset, self._to_skip = timestamp, len(data), 0
            if is_gap:
                self._flush()
                self._output.notice(GAP_NOTICE)
            return data
        self._is_seeking &= timestamp != self._newest
        if self._is_seeking:
            return b""
        unread = data[self._to_skip :]
        self._to_skip -= len(data) - len(unread)
        self._offset += len(unread)
        return unread
