"""The HTTP response that streams the whole result of a SQL query."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context
from typing import Final

from starlette.concurrency import run_in_threadpool
from starlette.types import Receive, Scope, Send

from app.api.middleware.timeouts import STALLED
from app.api.problems import Reply, encode
from app.features.sql.schemas import SqlRows
from app.sdk.chronos_client import frames
from engine.core.clock import rfc3339
from engine.core.errors import InvalidDocument
from engine.history.sandbox.interface import SqlStream

NOTICE_HEADER: Final = "X-Chronos-Notice"
UNFINISHED_RECORD: Final = {
    "text/csv": b'"',
    "application/vnd.apache.arrow.stream": b"\xff\xff\xff\xff\x00\x00\x10\x00",
}
"""The start of a CSV field, and of an Arrow message of 1 MiB, that a failed result never finishes.

Without it, the saved part of such a file would be valid. A Parquet file lacks its footer anyway.
"""


async def run_in_own_thread[T](query: Callable[[], T]) -> T:
    """Run a call that may wait for a SQL worker, without taking one of the API's shared threads.

    Otherwise, the waiting queries of one team would hold up the requests of all others.
    """
    thread = ThreadPoolExecutor(1, "sql")
    try:
        return await asyncio.wrap_future(thread.submit(copy_context().run, query))
    finally:
        thread.shutdown(wait=False)


class StreamedResult(Reply[SqlRows]):
    """Sends a result as the client reads it, and cancels the query if the client disconnects.

    An error before the first chunk becomes a normal error response. A later one is sent as the last
    frame if `media_type` is the SDK's framing, and otherwise aborts the connection.
    """

    def __init__(self, stream: SqlStream, media_type: str, query_id: str, notice: str) -> None:
        super().__init__(media_type=media_type)
        del self.headers["Content-Length"]
        self.headers.update({"X-Chronos-Truncated": "false", "X-Chronos-Query": query_id})
        if text := "; ".join(filter(None, (notice, *stream.notices))):
            self.headers[NOTICE_HEADER] = text.encode("ascii", "backslashreplace").decode()
        self._stream = stream
        self._is_framed = media_type == frames.MEDIA_TYPE

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        watcher = asyncio.create_task(self._cancel_on_disconnect(receive))
        try:
            await self._send_result(scope, send)
        finally:
            watcher.cancel()
            self._stream.cancel()
            await run_in_threadpool(self._stream.close)

    async def _cancel_on_disconnect(self, receive: Receive) -> None:
        while (await receive())["type"] != "http.disconnect":
            pass
        self._stream.cancel()

    async def _send_result(self, scope: Scope, send: Send) -> None:
        async def send_body(body: bytes, *, is_last: bool = False) -> None:
            await send({"type": "http.response.body", "body": body, "more_body": not is_last})

        chunk = await run_in_own_thread(self._stream.read)
        self.headers["X-Chronos-As-Of"] = rfc3339(self._stream.as_of_us or None) or ""
        await send({"type": "http.response.start", "status": 200, "headers": self.raw_headers})
        try:
            while chunk is not None:
                await send_body(
                    frames.encode_frame(frames.DATA, chunk) if self._is_framed else chunk
                )
                if STALLED in scope:
                    return
                chunk = await run_in_threadpool(self._stream.read)
        except InvalidDocument as error:
            # The server closes the connection if a response is never completed.
            await send_body(self._failure(error), is_last=self._is_framed)
        else:
            await send_body(
                frames.encode_frame(frames.END) if self._is_framed else b"", is_last=True
            )

    def _failure(self, error: InvalidDocument) -> bytes:
        message = f"the result is incomplete: {error}"
        if not self._is_framed:
            start = UNFINISHED_RECORD.get(self.media_type or "", b"")
            return start + message.replace('"', "'").encode(errors="replace")
        details = [
            {"field": problem.field, "reason": problem.reason, "hint": problem.hint}
            for problem in error.problems
        ]
        document = {"code": "VALIDATION_ERROR", "message": message, "details": details}
        return frames.encode_frame(frames.ERROR, encode(document))
