"""Gives every node a copy of every log.

A node sends the logs that it writes or receives from a worker to all others while they grow. A node
that has missed some fetches them when they are read, and in its hourly maintenance.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from functools import partial
from typing import Final
from urllib.parse import urlencode

import msgspec

from app.node.context import NodeContext
from app.node.peers import request_peer
from engine.core.clock import MINUTE_US
from engine.core.errors import NotReady
from engine.core.ids import Instant
from engine.core.lazy_imports import httpx
from engine.core.supervisor import spawn
from engine.core.waiting import wait_for_next_poll
from engine.logs.store import FINISHED, LogFile, LogId, Piece, Position
from engine.logs.uploader import LogUploader

PATH: Final = "/internal/logs"
TIMEOUT_S: Final = 30.0
SURVEY_TIMEOUT_S: Final = 2.0
MEMBERS_POLL_S: Final = 2.0
RECENT_US: Final = 10 * MINUTE_US
PENDING_MAX: Final = 10_000
"""A node that is away for more logs than this fetches the others itself."""


class PeerCopy(msgspec.Struct, frozen=True):
    """The state of another node's copy of a log, and the piece that was requested."""

    is_finished: bool
    size: int
    piece: Piece | None


class LogCopier:
    """Sends this node's logs to the other nodes, and fetches theirs."""

    def __init__(self, node: NodeContext):
        self._node = node
        self._store = node.dispatch.logs
        self._uploaders: dict[str, LogUploader] = {}

    async def run(self) -> None:
        """Keep one uploader running for each other member, until cancelled."""
        loop, tasks = asyncio.get_running_loop(), dict[str, asyncio.Task[None]]()

        def on_change(log: LogId) -> None:
            if self._uploaders:
                with suppress(RuntimeError):  # the node is stopping
                    loop.call_soon_threadsafe(self._offer, log)

        self._store.on_change = on_change
        try:
            while True:
                members = {member.node for member, _ in self._node.peers.members()}
                for name in tasks.keys() - members:
                    tasks.pop(name).cancel()
                    del self._uploaders[name]
                if joined := members - tasks.keys():
                    for name in joined:
                        uploader = LogUploader(self._store, partial(self._send, name))
                        self._uploaders[name] = uploader
                        tasks[name] = spawn("log-uploads", uploader.run, item=name)
                    for log in await asyncio.to_thread(self._recent_logs):
                        self._offer(log)
                await wait_for_next_poll(MEMBERS_POLL_S)
        finally:
            self._uploaders = {}
            for task in tasks.values():
                task.cancel()

    def _recent_logs(self) -> list[LogId]:
        since_us = self._store.clock.now_us() - RECENT_US
        return [file.id for files in self._store.pages(since_us) for file in files]

    def _offer(self, log: LogId) -> None:
        for uploader in self._uploaders.values():
            if uploader.pending < PENDING_MAX:
                uploader.offer(log)

    async def _send(self, name: str, pieces: list[Piece]) -> list[int]:
        for member, url in self._node.peers.members():
            if member.node == name:
                return await self._call(url, "POST", PATH, list[int], pieces)
        raise NotReady(f"the node {name} is no longer a member")

    async def listed_by(self, url: str, since_us: Instant, before: Position) -> list[LogFile]:
        """Return a page of a node's logs, newest first, or raise `NotReady`."""
        query = urlencode({"since_us": since_us, "before_us": before[0], "before": before[1]})
        listed = await self._call(url, "GET", f"{PATH}?{query}", list[tuple[LogId, int, Instant]])
        return [LogFile(*fields) for fields in listed]

    async def fetch(self, log: LogId) -> None:
        """Complete this node's copy of a log from the node that has the most of it, if any."""
        store = self._store
        if log in store.writing or await asyncio.to_thread(store.is_finished, log):
            return
        with suppress(NotReady, OSError):  # readers say that the log is incomplete
            size = await asyncio.to_thread(store.size, log)
            url = await self._best_source(log, size)
            while url and size != FINISHED:
                copy = await self._call(url, "POST", f"{PATH}/piece", PeerCopy, (log, size))
                if copy.piece is None:
                    return
                before, size = size, await asyncio.to_thread(store.receive, copy.piece)
                if size == before or size >= copy.size:
                    if not copy.is_finished or size == FINISHED:
                        return
                    await asyncio.to_thread(store.delete, log)  # it is of an earlier reading
                    size, url = 0, url if before else ""

    async def _best_source(self, log: LogId, own_size: int) -> str:
        """Return the URL of a node with a finished copy, or else with the longest, or ""."""

        async def survey(url: str) -> tuple[bool, int, str]:
            with suppress(NotReady):
                copy = await self._call(
                    url, "POST", f"{PATH}/piece", PeerCopy, (log, None), SURVEY_TIMEOUT_S
                )
                return copy.is_finished, copy.size, url
            return False, 0, ""

        best = False, own_size, ""
        tasks = [asyncio.ensure_future(survey(url)) for url in self._node.peers.urls()]
        try:
            for task in asyncio.as_completed(tasks):
                if (found := await task)[:2] > best[:2]:
                    best = found
                if best[0]:
                    break
        finally:
            for pending in tasks:
                pending.cancel()
        return best[2]

    async def _call[T](
        self,
        url: str,
        method: str,
        path: str,
        result: type[T],
        body: object = None,
        timeout_s: float = TIMEOUT_S,
    ) -> T:
        content = b"" if body is None else msgspec.msgpack.encode(body)
        try:
            response = await request_peer(
                url, self._node.peer_tokens, method, path, timeout_s=timeout_s, content=content
            )
            return msgspec.msgpack.decode(response.raise_for_status().content, type=result)
        except (httpx.HTTPError, msgspec.DecodeError) as error:
            raise NotReady(f"{url}: {str(error) or type(error).__name__}") from error
