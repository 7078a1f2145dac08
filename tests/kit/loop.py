"""An event loop in its own thread, for synchronous tests."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Awaitable, Callable, Coroutine, Iterable
from typing import Any


async def each[T](items: Iterable[T], do: Callable[[T], Awaitable[Any]], at_once: int) -> None:
    """Await `do` for each item, with at most `at_once` calls running concurrently."""
    remaining = iter(items)

    async def lane() -> None:
        for item in remaining:
            await do(item)

    await asyncio.gather(*(lane() for _ in range(at_once)))


class Loop:
    def __init__(self) -> None:
        self._loop = asyncio.new_event_loop()
        self._started: set[asyncio.Task[Any]] = set()  # the loop keeps only weak references
        self._thread = threading.Thread(target=self._loop.run_forever, name="loop", daemon=True)
        self._thread.start()

    def run[T](self, work: Coroutine[Any, Any, T]) -> T:
        """Run a coroutine on the loop and return its result."""
        return asyncio.run_coroutine_threadsafe(work, self._loop).result(60)

    def start(self, work: Coroutine[Any, Any, Any]) -> None:
        """Start a coroutine in the background. It runs until it ends or the loop closes."""
        self._loop.call_soon_threadsafe(lambda: self._started.add(self._loop.create_task(work)))

    def close(self) -> None:
        """Cancel all tasks, close all connections and stop the loop."""
        self.run(self._cancel_tasks())
        self.run(self._abort_connections())
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    async def _cancel_tasks(self) -> None:
        while tasks := asyncio.all_tasks() - {asyncio.current_task()}:
            for task in tasks:
                task.cancel()  # repeated, in case a library swallowed the cancellation
            await asyncio.wait(tasks, timeout=1)

    async def _abort_connections(self) -> None:
        """Close sockets that still wait for their peer, as in the closing handshake of TLS.

        Otherwise the garbage collector warns about them in an unrelated test, which then fails.
        """
        transports = self._loop._transports  # type: ignore[attr-defined]  # typeshed omits it
        for transport in list(transports.values()):
            transport.abort()
        for _ in range(2):  # one iteration for the socket, and one for the TLS layer above it
            await asyncio.sleep(0)
