"""Writes the logs that arrive as text, in the callbacks of targets."""

from __future__ import annotations

import asyncio
from collections import OrderedDict
from typing import Final

import structlog

from app.features.logs.copier import LogCopier
from app.node.context import NodeContext
from engine.logs.frames import END, Stream, encode_text
from engine.logs.store import LogId
from engine.model.runs.execution import Execution
from engine.model.runs.report import LogSummary

log = structlog.get_logger(__name__)

REMEMBERED_MAX: Final = 10_000


class ReportedLogs:
    """Appends to a log on whichever node receives the text. It belongs to the API's event loop."""

    def __init__(self, node: NodeContext):
        self._node = node
        self.store = node.dispatch.logs
        self._latest: OrderedDict[LogId, tuple[int, int]] = OrderedDict()
        """The hash of a run's `said` and the size of its log, after this node's last text."""

    async def append(self, before: Execution, text: str) -> None:
        """Add redacted text that the Raft log has accepted. `before` is the run without it."""
        log_id = LogId(before.id, before.attempt)
        size = await self._append(before, text, b"")
        after = self._node.view.execution(before.id)
        self._latest[log_id] = hash(after.said if after else ""), size
        if len(self._latest) > REMEMBERED_MAX:
            self._latest.popitem(last=False)

    async def finish(self, run: Execution, text: str) -> LogSummary | None:
        """Add an attempt's last text and close its log. Return its size, unless it is empty."""
        size = await self._append(run, text, END)
        return LogSummary(size_bytes=size) if size else None

    async def _append(self, run: Execution, text: str, end: bytes) -> int:
        log_id = LogId(run.id, run.attempt)
        said, size = self._latest.pop(log_id, (None, None))
        if said != hash(run.said):  # another node may have received the text before
            size = None
            if run.said:
                await self._node.get(LogCopier).fetch(log_id)
        return await asyncio.to_thread(self._write, log_id, size, text, end)

    def _write(self, log_id: LogId, size: int | None, text: str, end: bytes) -> int:
        """Return the log's new size. An error costs this text, but never the report."""
        store, data = self.store, text.encode(errors="replace")
        if size is None and (reader := store.open(log_id)):
            with reader:
                size = reader.size
        size = size or 0
        if store.is_finished(log_id):  # the report is a repeat
            return size
        try:
            stream = Stream.STDOUT
            if data and not end and (size >= store.log_bytes_max or not store.has_space()):
                notice = f"[{len(data):,} bytes are missing here: the log or the disk is full]\n"
                data, stream = notice.encode(), Stream.NOTICE
            if size or data:
                store.append(log_id, encode_text(data, store.clock.now_us(), stream) + end)
        except OSError as error:
            log.warning("text not added to a log", run=log_id.execution_id, error=str(error))
            return size
        return size + len(data)
