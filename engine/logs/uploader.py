"""Copies logs to another machine in the background, as they grow."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from itertools import islice
from typing import Final

import structlog

from engine.core.errors import ChronosError
from engine.logs.store import FINISHED, LogId, LogStore, Piece

log = structlog.get_logger(__name__)

BATCH_DELAY_S: Final = 0.05
BATCH_LOGS_MAX: Final = 500
BATCH_BYTES: Final = 2 << 20
PIECE_BYTES: Final = 1 << 20
RETRY_S, RETRY_S_MAX = 0.2, 10.0

type SendPieces = Callable[[list[Piece]], Awaitable[list[int]]]
"""Returns what `LogStore.receive` returned for each piece, or raises `ChronosError`."""


class LogUploader:
    """Sends what a receiver lacks of the logs that are offered. It belongs to one event loop.

    Args:
        on_copied: called in a thread once the receiver needs no more of a log.
    """

    def __init__(
        self,
        store: LogStore,
        send: SendPieces,
        on_copied: Callable[[LogId], None] = lambda _: None,
    ):
        self._store = store
        self._send = send
        self._on_copied = on_copied
        self._changed: dict[LogId, None] = {}
        self._copied: dict[LogId, int] = {}
        """The size of the receiver's copy of each unfinished log."""
        self._has_work = asyncio.Event()

    @property
    def pending(self) -> int:
        """The number of logs that wait to be sent."""
        return len(self._changed)

    @property
    def is_busy(self) -> bool:
        """Whether the receiver may lack something that has been offered."""
        return self._has_work.is_set()

    def offer(self, log_id: LogId) -> None:
        """Note that a log has grown."""
        self._changed[log_id] = None
        self._has_work.set()

    async def run(self) -> None:
        """Send logs until cancelled, and try again while the receiver is away."""
        retry_s = RETRY_S
        while True:
            await self._has_work.wait()
            await asyncio.sleep(BATCH_DELAY_S)
            try:
                await self.flush()
            except ChronosError as error:
                if retry_s == RETRY_S:
                    log.warning("logs could not be copied, will retry", reason=str(error))
                await asyncio.sleep(retry_s)
                retry_s = min(2 * retry_s, RETRY_S_MAX)
            else:
                retry_s = RETRY_S
                self._has_work.clear()

    async def flush(self) -> None:
        """Send everything that has been offered, or raise `ChronosError`."""
        while logs := [*islice(self._changed, BATCH_LOGS_MAX)]:
            for log_id in logs:
                del self._changed[log_id]
            try:
                pieces, later = await asyncio.to_thread(self._read, logs)
                sizes = await self._send(pieces) if pieces else []
                logs = later + await asyncio.to_thread(self._confirm, pieces, sizes)
            finally:
                self._changed |= dict.fromkeys(logs)

    def _read(self, logs: list[LogId]) -> tuple[list[Piece], list[LogId]]:
        """Return the next pieces of some logs, and the logs that do not fit into the batch."""
        pieces, size = list[Piece](), 0
        for position, log_id in enumerate(logs):
            if size >= BATCH_BYTES:
                return pieces, logs[position:]
            copied = self._copied.get(log_id, 0)
            if copied > self._store.size(log_id):  # it was written anew
                copied = 0
            if piece := self._store.piece(log_id, copied, PIECE_BYTES):
                pieces.append(piece)
                size += len(piece.data)
            else:
                self._copied.pop(log_id, None)
        return pieces, []

    def _confirm(self, pieces: list[Piece], sizes: list[int]) -> list[LogId]:
        """Record how much the receiver has, and return the logs of which it lacks more."""
        incomplete = []
        for piece, size in zip(pieces, sizes, strict=True):
            if size == FINISHED:
                self._copied.pop(piece.log, None)
                self._on_copied(piece.log)
            else:
                self._copied[piece.log] = size
                if size < self._store.size(piece.log):
                    incomplete.append(piece.log)
        return incomplete
