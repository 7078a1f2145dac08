"""Collects a command's output: redacts it, writes it to the log, and keeps an excerpt."""

from __future__ import annotations

import asyncio
import codecs
from collections.abc import Iterable
from typing import Final, Protocol, cast

from engine.dispatch.commands.stdout import StdoutBuffer
from engine.dispatch.secrets.redactor import StreamRedactor
from engine.logs.frames import Stream
from engine.logs.writer import LogWriter
from engine.model.credentials.redaction import HIDDEN
from engine.model.credentials.token_fields import without_tokens

DISCARDED_BYTES_PER_SECOND: Final = 64 << 20
"""Limits how fast output is read that is not stored, so that it does not occupy a CPU."""
PARTIAL_LINE_S: Final = 0.2
PARTIAL_LINE_BYTES_MAX: Final = 64 << 10
"""An unfinished line waits within these limits, so that the other stream does not split it."""
_MASKED_END_MIN: Final = 4
_OMISSION_MARKER: Final = "\n[{:>{width}} characters left out]\n"


class Source(Protocol):
    """A source of command output: a local pipe, or a channel from another host."""

    def pause_reading(self) -> None:
        """Stop reading, which makes the writing process block."""

    def resume_reading(self) -> None:
        """Continue reading after a pause."""


class Output:
    """The standard output and standard error of one command.

    Args:
        excerpt_max: the maximum number of characters in the excerpt, including its marker.
        secrets: the values to redact.
        captured: also receives standard output, if a later step or a condition reads it.
        hides_tokens: whether to hide the token in a login's response. `captured` implies that.

    Attributes:
        written: the number of bytes that the command has written so far.
    """

    def __init__(
        self,
        excerpt_max: int,
        log: LogWriter,
        secrets: Iterable[str],
        captured: StdoutBuffer | None = None,
        *,
        hides_tokens: bool = False,
    ):
        self.log = log
        self.hides_tokens = hides_tokens or captured is not None
        self.captured = captured
        self.excerpt = Excerpt(excerpt_max)
        secrets = tuple(filter(None, secrets))
        self.stdout = StreamReader(self, Stream.STDOUT, secrets)
        self.stderr = StreamReader(self, Stream.STDERR, secrets)
        self.written = 0
        self.is_over = False

    def notice(self, text: str) -> None:
        """Add a line from Chronos to the log and the excerpt."""
        self._flush()
        self.log.notice(text)
        self.excerpt.add(f"\n{text}\n")

    async def wait_closed(self) -> None:
        """Read the rest of the output of a command that has ended, however slow the disk is."""
        readers = self.stdout, self.stderr
        for reader in readers:
            reader.drain()
        for reader in readers:
            await reader.closed.wait()

    def final_text(self) -> str:
        """Return the excerpt after the command has ended.

        Anything that its background processes write later is read and discarded.
        """
        if not self.is_over:
            self._flush(is_end=True)
            self.is_over = True
        return self.excerpt.text()

    def suspend(self) -> tuple[bytes, bytes]:
        """Pass on all that has been read, and return the bytes that each stream must hold back."""
        self._flush()
        self.is_over = True
        return self.stdout.held(), self.stderr.held()

    def add_to_excerpt(self, texts: Iterable[bytes]) -> None:
        """Add the output that an earlier worker has written to the log."""
        for text in codecs.iterdecode(texts, "utf-8", errors="replace"):
            self.excerpt.add(text)

    def resume(self, held: tuple[bytes, bytes] | None) -> None:
        """Continue with what an earlier worker held back, which is None if that was killed."""
        self.stdout.resume(held[0] if held else None)
        self.stderr.resume(held[1] if held else None)

    def _flush(self, *, is_end: bool = False) -> None:
        for reader in sorted((self.stdout, self.stderr), key=lambda reader: reader.held_since):
            reader.flush(is_end=is_end)


class StreamReader(asyncio.Protocol):
    """Reads one stream. It is redacted on its own, because a secret can span two chunks.

    Attributes:
        closed: set when all writers have closed the stream.
        held_since: the event loop's time since which an unfinished line has been waiting.
    """

    def __init__(self, output: Output, stream: Stream, secrets: tuple[str, ...]):
        self._output = output
        self._stream = stream
        self._redactor = StreamRedactor(secrets) if secrets else None
        self._secrets = secrets
        self._may_begin_in_secret = False
        decoder = codecs.getincrementaldecoder("utf-8")
        self._exact_decoder = decoder(errors="surrogateescape")
        self._decode = decoder(errors="replace").decode
        self._loop = asyncio.get_running_loop()
        self._source: Source | None = None
        self._partial_line = b""
        self._timer: asyncio.TimerHandle | None = None
        self._is_draining = self._is_paused = False
        self.held_since = 0.0
        self.closed = asyncio.Event()

    def connection_made(self, transport: asyncio.BaseTransport | Source) -> None:
        self._source = cast(Source, transport)

    def connection_lost(self, exc: Exception | None) -> None:
        self.closed.set()

    def data_received(self, data: bytes) -> None:
        output = self._output
        if not output.is_over:  # background processes may still write, and must not get SIGPIPE
            output.written += len(data)
            if output.captured and self._stream is Stream.STDOUT:
                output.captured.add(data)
            self._add(self._redacted(data))
        if self._source is None or self._is_paused or (self._is_draining and not output.is_over):
            return
        if backlog := output.log.backlog:
            backlog.add_done_callback(lambda _: self._resume())
        elif not output.log.is_storing:
            self._loop.call_later(len(data) / DISCARDED_BYTES_PER_SECOND, self._resume)
        else:
            return
        self._is_paused = True
        self._source.pause_reading()

    def held(self) -> bytes:
        """Return the bytes that were read last, if they may be the beginning of a secret."""
        text = self._redactor.held if self._redactor else ""
        return text.encode(errors="surrogateescape") + self._exact_decoder.getstate()[0]

    def resume(self, held: bytes | None) -> None:
        """Begin with what another reader of the stream `held`, or None if that is lost."""
        if held is None:
            self._may_begin_in_secret = True
        else:
            self._add(self._redacted(held))

    def drain(self) -> None:
        """Read without pauses from now on."""
        self._is_draining = True
        self._resume()

    def _resume(self) -> None:
        if self._is_paused and self._source is not None:
            self._is_paused = False
            self._source.resume_reading()

    def _redacted(self, data: bytes, *, is_end: bool = False) -> bytes:
        if self._redactor is None:
            return data
        if self._may_begin_in_secret:
            data, self._may_begin_in_secret = _mask_end_of_secret(data, self._secrets), False
        text = self._redactor.feed(self._exact_decoder.decode(data, is_end))
        return (text + self._redactor.flush() if is_end else text).encode(errors="surrogateescape")

    def _add(self, data: bytes) -> None:
        if end := data.rfind(b"\n") + 1:
            self._partial_line += data[:end]
            self.flush()
        self._partial_line += data[end:]
        if len(self._partial_line) >= PARTIAL_LINE_BYTES_MAX:
            self.flush()
        elif self._partial_line and self._timer is None:
            self.held_since = self._loop.time()
            self._timer = self._loop.call_later(PARTIAL_LINE_S, self.flush)

    def flush(self, *, is_end: bool = False) -> None:
        """Pass on the unfinished line, and at the end also what might have begun a secret."""
        if self._timer is not None:
            self._timer.cancel()
        data, self._partial_line, self._timer = self._partial_line, b"", None
        if is_end:
            data += self._redacted(b"", is_end=True)
        if self._output.hides_tokens and b'"' in data:
            text = without_tokens(data.decode(errors="surrogateescape"))
            data = text.encode(errors="surrogateescape")
        self._output.log.write(self._stream, data)
        self._output.excerpt.add(self._decode(data, is_end))


def _mask_end_of_secret(data: bytes, secrets: Iterable[str]) -> bytes:
    """Redact the start of a text if it continues a secret whose beginning is lost.

    >>> _mask_end_of_secret(b"word123 is wrong", ["password123"])
    b'*** is wrong'
    """
    values = (memoryview(secret.encode(errors="replace")) for secret in secrets)
    ends = (value[start:] for value in values for start in range(len(value) - _MASKED_END_MIN + 1))
    length = max((len(end) for end in ends if data.startswith(end)), default=0)
    return HIDDEN.encode() + data[length:] if length else data


class Excerpt:
    """The beginning and the end of a text, which are stored with its run."""

    def __init__(self, chars_max: int):
        self._chars_max = chars_max
        self._begin = self._end = ""
        self._length = 0

    def add(self, text: str) -> None:
        self._length += len(text)
        capacity = self._chars_max - len(self._begin)
        self._begin += text[:capacity]
        if len(text) > capacity and self._chars_max:
            rest = text[max(capacity, len(text) - self._chars_max) :]
            self._end = (self._end + rest)[-self._chars_max :]

    def text(self) -> str:
        """Return the whole text if it fits, or else its beginning and end with a marker between."""
        return self._shortened().replace("\x00", "\ufffd")

    def _shortened(self) -> str:
        width = len(str(self._length))
        capacity = self._chars_max - len(_OMISSION_MARKER.format(0, width=width))
        if self._length <= self._chars_max or capacity <= 0:
            return self._begin
        end = capacity // 2
        last = (self._begin + self._end)[-end:] if end else ""
        mark = _OMISSION_MARKER.format(self._length - capacity, width=width)
        return self._begin[: capacity - end] + mark + last
