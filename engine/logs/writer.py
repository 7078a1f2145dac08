"""Writes the log of one attempt, without blocking its event loop or failing its command."""

from __future__ import annotations

import asyncio
import os
from collections import deque
from collections.abc import Callable, Iterable
from concurrent.futures import Future
from contextlib import suppress
from typing import Final

from msgspec import structs

from engine.logs.frames import END, Mark, Stream, encode_frame, encode_text
from engine.logs.store import LogId, LogStore
from engine.model.runs.report import NO_REPORT, AttemptReport, LogSummary
from engine.model.runs.stack import Stack

FRAME_BYTES: Final = 1 << 20
FLUSH_S, FLUSH_S_MAX = 0.2, 10.0
FRAMES_PER_SECOND_OF_DELAY: Final = 10_000
"""A log with many frames is flushed less often, because opening it reads all their headers."""
QUEUED_FRAMES_MAX: Final = 4
MARK_US: Final = 10_000
"""Output within this time shares one timestamp."""
END_BYTES: Final = 2 << 20
"""How much of the latest output waits in memory while it cannot be stored."""
TAIL_BYTES: Final = 4096


class LogWriter:
    """Collects an attempt's redacted output on an event loop, and has it written in a thread.

    It replaces an earlier log of the same attempt. Without a store, it only keeps the tail.

    Attributes:
        written: the bytes received so far.
        tail: the latest of them.
    """

    def __init__(self, store: LogStore | None, log: LogId):
        self._file = _FrameSink(store, log) if store else None
        self._closing: Future[None] | None = None
        self._loop = asyncio.get_running_loop()
        self._parts: list[bytes] = []
        self._marks: list[Mark] = []
        self._timer: asyncio.TimerHandle | None = None
        self._frames = 0
        self._queued: deque[asyncio.Future[None]] = deque()
        self._is_closed = False
        self.written = 0
        self.tail = b""

    @property
    def backlog(self) -> asyncio.Future[None] | None:
        """The write that a source should await before it reads on, if the disk is behind."""
        while self._queued and self._queued[0].done():
            self._queued.popleft()
        return self._queued[0] if len(self._queued) >= QUEUED_FRAMES_MAX else None

    @property
    def has_store(self) -> bool:
        """Whether the output may be stored at all."""
        return self._file is not None

    @property
    def has_lacked_space(self) -> bool:
        """Whether output was lost although the log is within its size limit."""
        return bool(self._file and self._file.missing and not self._file.is_at_limit)

    @property
    def is_storing(self) -> bool:
        """Whether further output would be stored."""
        return not (self._is_closed or (self._file and self._file.is_at_limit))

    def write(self, stream: Stream, data: bytes) -> None:
        """Append output. Anything after `close` is discarded."""
        if self._is_closed:
            return
        for start in range(0, len(data), FRAME_BYTES) if self._file else ():
            self._add(stream, data[start : start + FRAME_BYTES])
        self.written += len(data)
        self.tail = (self.tail + data[-TAIL_BYTES:])[-TAIL_BYTES:]

    def notice(self, text: str) -> None:
        """Append a line from Chronos."""
        newline = "\n" if self.tail and not self.tail.endswith(b"\n") else ""
        self.write(Stream.NOTICE, f"{newline}{text}\n".encode(errors="replace"))

    def _add(self, stream: Stream, data: bytes) -> None:
        assert self._file is not None
        now, last = self._file.store.clock.now_us(), self._marks[-1] if self._marks else None
        end = len(data) + (last.end if last else 0)
        self._parts.append(data)
        if last and last.stream is stream and now - last.at_us < MARK_US:
            self._marks[-1] = Mark(end, last.at_us, stream)
        else:
            self._marks.append(Mark(end, now, stream))
        if end >= FRAME_BYTES:
            self._flush()
        elif self._timer is None:
            delay_s = min(FLUSH_S + self._frames / FRAMES_PER_SECOND_OF_DELAY, FLUSH_S_MAX)
            self._timer = self._loop.call_later(delay_s, self._flush)

    def _flush(self) -> None:
        assert self._file is not None
        self._frames += 1
        self._queued.append(
            self._loop.run_in_executor(self._file.store.executor, self._file.add, *self._take())
        )

    def _take(self) -> tuple[bytes, list[Mark]]:
        if self._timer is not None:
            self._timer.cancel()
        text, marks = b"".join(self._parts), self._marks
        self._parts, self._marks, self._timer = [], [], None
        return text, marks

    def close(self, *, is_finished: bool = True) -> None:
        """Have the rest written in the background. Another node may replace an unfinished log."""
        if self._file and self.written and not self._is_closed:
            self._closing = self._file.store.executor.submit(
                self._file.close, *self._take(), is_finished
            )
        self._is_closed = True

    async def suspend(self) -> int:
        """Close the log so that another process can resume it, and return the bytes it lacks."""
        self.close(is_finished=False)
        if self._file is None or self._closing is None:
            return 0
        await asyncio.shield(asyncio.wrap_future(self._closing))
        return self._file.missing

    async def resume(self, missing_bytes: int, read: Callable[[Iterable[bytes]], None]) -> None:
        """Continue the log that another process began, after passing its text to `read`.

        Call this before anything is written. `read` is called in a thread.
        """
        if self._file:
            self._file.missing = missing_bytes
            self.written, self.tail = await self._loop.run_in_executor(
                self._file.store.executor, self._file.reopen, read
            )

    async def finish(
        self,
        report: AttemptReport = NO_REPORT,
        *,
        finds_cause: bool = False,
        stack: Stack | None = None,
    ) -> AttemptReport:
        """Close the log. Return a report with its size and, if asked, the cause of the failure.

        `stack` is the exception that the command recorded, if any.
        """
        self.close()
        if self._file is None or self._closing is None:
            return report
        await asyncio.shield(asyncio.wrap_future(self._closing))
        report = self._file.with_size(report)
        if not finds_cause:
            return report
        return await asyncio.to_thread(self._file.with_cause, report, stack)


class _FrameSink:
    """The part of a `LogWriter` that runs in the store's thread.

    While output cannot be stored, it holds the latest part, because that often has the error.
    """

    def __init__(self, store: LogStore, log: LogId):
        self.store = store
        self._log = log
        self._is_open = False
        self._held: deque[tuple[bytes, list[Mark]]] = deque()
        self._held_bytes = self._size = self.missing = self._gap = 0
        self._ends_line = True
        self._obstacle = ""
        self.is_at_limit = False

    def reopen(self, read: Callable[[Iterable[bytes]], None]) -> tuple[int, bytes]:
        """Continue an existing log after its last whole frame, and return its size and its tail."""
        with suppress(OSError):  # the log then begins anew
            if reader := self.store.open(self._log):
                with reader, self.store.borrow(self._log) as path:
                    os.truncate(path, reader.frames[-1].end_position if reader.frames else 0)
                    read(reader.read(0, reader.size))
                    tail = b"".join(reader.read(max(0, reader.size - TAIL_BYTES), TAIL_BYTES))
                self.store.writing.add(self._log)
                self._is_open, self._size = True, reader.size
                self._ends_line = not tail or tail.endswith(b"\n")
                return self._size, tail
        return 0, b""

    def add(self, text: bytes, marks: list[Mark]) -> None:
        """Store a frame, or hold it if that is not possible now."""
        self._hold(text, marks)
        with suppress(OSError):
            if self.is_at_limit:
                pass
            elif self._size + self._held_bytes > self.store.log_bytes_max:
                self.is_at_limit, self._obstacle = True, "the log has reached its size limit"
                self._write_notice(f"{self._obstacle}; its end follows when the attempt ends")
            elif self.store.has_space():
                self._write_held()
            else:
                self._obstacle = "the disk is almost full"
        while self._held and self._held_bytes - len(self._held[0][0]) >= END_BYTES:
            self._drop_oldest()

    def close(self, text: bytes, marks: list[Mark], is_finished: bool) -> None:
        """Store all that is held, for which it may use half of the disk's reserve."""
        self._hold(text, marks)
        with suppress(OSError):
            if self.store.disk().has_space(reserve_left=0.5):
                self._write_held()
            else:
                self._obstacle = "the disk is almost full"
        while self._held:
            self._drop_oldest()
        with suppress(OSError):
            if self._is_open:  # a file with nothing but a notice is not worth its inode
                self._write_held()  # only the notice of what was just dropped
                if is_finished:
                    self._write(END)
        self.store.writing.discard(self._log)

    def _hold(self, text: bytes, marks: list[Mark]) -> None:
        if text:
            self._held.append((text, marks))
            self._held_bytes += len(text)

    def _drop_oldest(self) -> None:
        size = len(self._held.popleft()[0])
        self._held_bytes -= size
        self._gap += size
        self.missing += size

    def _write_held(self) -> None:
        if self._gap:
            self._write_notice(f"{self._gap:,} bytes are missing here, because {self._obstacle}")
            self._gap = 0
        while self._held:
            text, marks = self._held[0]
            self._write(encode_frame(text, marks))
            self._held.popleft()
            self._held_bytes -= len(text)
            self._size, self._ends_line = self._size + len(text), text.endswith(b"\n")

    def _write_notice(self, notice: str) -> None:
        text = (b"" if self._ends_line else b"\n") + f"[{notice}]\n".encode()
        self._write(encode_text(text, self.store.clock.now_us(), Stream.NOTICE))
        self._size, self._ends_line = self._size + len(text), True

    def _write(self, frames: bytes) -> None:
        try:
            if not self._is_open:
                self.store.writing.add(self._log)
                self.store.delete(self._log)
                self._is_open = True
            self.store.append(self._log, frames)
        except OSError as error:
            self._obstacle = f"the disk could not be written ({error.strerror or error})"
            raise

    def with_size(self, report: AttemptReport) -> AttemptReport:
        """Add the size of the closed log, with a warning if output is missing."""
        report = structs.replace(
            report, log=LogSummary(size_bytes=self._size, missing_bytes=self.missing)
        )
        if not self.missing:
            return report
        reason = self._obstacle or "the disk could not be written"
        return report.with_warnings(f"{self.missing:,} bytes of the log are missing: {reason}")

    def with_cause(self, report: AttemptReport, stack: Stack | None) -> AttemptReport:
        """Add the block that explains the failure, unless the log's end could not be stored."""
        from engine.logs.cause_search import find_cause  # only failures need it

        with suppress(OSError):
            if self._is_open and not self._gap and (reader := self.store.open(self._log)):
                with reader:
                    block = find_cause(reader, stack)
                if block:
                    return structs.replace(
                        report, cause_line=block.text, cause_line_number=block.number
                    )
        return report
