"""What a command writes: shown while it runs, and its beginning and end kept."""

from __future__ import annotations

import asyncio
import codecs
from collections.abc import Iterable
from typing import Final, Protocol, cast

from engine.dispatch.commands.order import OnOutput
from engine.dispatch.redactor import StreamRedactor

SHOWN_EVERY_S: Final = 0.25
SHOWN_MAX: Final = 16 * 1024
"""Of what is written between two looks, so much is shown, the end."""
READ_A_SECOND: Final = 8 << 20
"""Who writes more waits, as for a slow disk: reading must not take a processor."""
_LEFT_OUT: Final = "\n[{:>{width}} characters left out]\n"


class Source(Protocol):
    """Where output comes from: a pipe here, or a channel from another host."""

    def pause_reading(self) -> None:
        """Let who writes wait."""

    def resume_reading(self) -> None:
        """Go on."""


class Output(asyncio.Protocol):
    """Reads what a command writes.

    Args:
        kept_max: how many characters are kept, with the words for what is left out.
        on_output: is shown what comes.
        secrets: are hidden.
    """

    def __init__(self, kept_max: int, on_output: OnOutput, secrets: Iterable[str]):
        self._kept_max = kept_max
        self._on_output = on_output
        self._redactor = StreamRedactor(secrets)
        self._decode = codecs.getincrementaldecoder("utf-8")(errors="replace").decode
        self._loop = asyncio.get_running_loop()
        self._source: Source | None = None
        self._read, self._second = 0, 0.0
        self._news: list[str] = []
        self._showing: asyncio.TimerHandle | None = None
        self._begin = self._end = ""
        self._length = 0
        self._is_over = False
        self.written = 0
        """Bytes so far."""
        self.closed = asyncio.Event()
        """Set once nobody can write any more."""

    # ---- the source ---------------------------------------------------------------------------

    def connection_made(self, transport: asyncio.BaseTransport | Source) -> None:
        """As in `asyncio.Protocol`."""
        self._source = cast(Source, transport)

    def data_received(self, data: bytes) -> None:
        """As in `asyncio.Protocol`."""
        self.throttle(self._source, len(data))
        if not self._is_over:  # background processes may still write, and their pipe must not break
            self.append(self._redactor.feed(self._decode(data)), len(data))

    def connection_lost(self, exc: Exception | None) -> None:
        """As in `asyncio.Protocol`."""
        self.closed.set()

    def throttle(self, source: Source | None, size: int) -> None:
        """Count `size` bytes from a source, and pause it if this second's allowance is used up."""
        now = self._loop.time()
        if now - self._second >= 1:
            self._read, self._second = 0, now
        self._read += size
        if self._read > READ_A_SECOND and source is not None:
            source.pause_reading()
            self._loop.call_at(self._second + 1, source.resume_reading)

    # ---- the text -----------------------------------------------------------------------------

    def append(self, text: str, size: int) -> None:
        """Add redacted text that was decoded from `size` bytes."""
        if not self._is_over:
            self.written += size
            self._take(text)

    def _take(self, text: str) -> None:
        text = text.replace("\x00", "\ufffd")
        if not text:
            return
        self._length += len(text)
        room = self._kept_max - len(self._begin)
        self._begin += text[:room]
        if len(text) > room:
            end = self._end + text[room:]
            self._end = end[max(0, len(end) - self._kept_max) :]
        self._news.append(text[-SHOWN_MAX:])
        if self._showing is None:
            self._showing = self._loop.call_later(SHOWN_EVERY_S, self._show)

    def _show(self) -> None:
        self._showing = None
        text, self._news = "".join(self._news), []
        if text:
            self._on_output(text[-SHOWN_MAX:])

    def over(self) -> str:
        """What is kept, once the command is over; what its leftovers write is read and dropped."""
        self._take(self._redactor.feed(self._decode(b"", final=True)) + self._redactor.flush())
        self._is_over = True
        if self._showing is not None:
            self._showing.cancel()
            self._show()
        if self._length <= self._kept_max:
            return self._begin
        width = len(str(self._length))
        room = self._kept_max - len(_LEFT_OUT.format(0, width=width))
        if room <= 0:
            return self._begin
        end = room // 2
        last = (self._begin + self._end)[-end:] if end else ""
        mark = _LEFT_OUT.format(self._length - room, width=width)
        return self._begin[: room - end] + mark + last
