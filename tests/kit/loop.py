"""An event loop in a thread of its own, for tests that are no coroutines."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Awaitable, Callable, Coroutine, Iterable
from typing import Any, TypeVar

T = TypeVar("T")


async def each(things: Iterable[T], do: Callable[[T], Awaitable[Any]], at_once: int) -> None:
    """Do something with each of these, with so many of them at once."""
    left = iter(things)

    async def lane() -> None:
        for thing in left:
            await do(thing)

    await asyncio.gather(*(lane() for _ in range(at_once)))


class Loop:
    def __init__(self) -> None:
        self._loop = asyncio.new_event_loop()
        self._started: set[asyncio.Task[Any]] = set()  # the loop itself holds none
        self._thread = threading.Thread(target=self._loop.run_forever, name="loop", daemon=True)
        self._thread.start()

    def run(self, work: Coroutine[Any, Any, T]) -> T:
        """What a coroutine returns, which runs there."""
        return asyncio.run_coroutine_threadsafe(work, self._loop).result(60)

    def start(self, work: Coroutine[Any, Any, Any]) -> None:
        """Have a coroutine run there until it ends, or the loop does."""
        self._loop.call_soon_threadsafe(lambda: self._started.add(self._loop.create_task(work)))

    def close(self) -> None:
        """Cancel all tasks, close all connections and stop the loop."""
        self.run(self._cancel_tasks())
        self.run(self._abort_connections())
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    async def _cancel_tasks(self) -> None:
        while others := asyncio.all_tasks() - {asyncio.current_task()}:
            for one in others:
                one.cancel()  # again, if a library took it for an error of its own
            await asyncio.wait(others, timeout=1)

    async def _abort_connections(self) -> None:
        """Close sockets that still wait for their peer, as in the closing handshake of TLS.

        Otherwise the garbage collector warns about them in an unrelated test, which then fails.
        """
        for transport in list(self._loop._transports.values()):
            transport.abort()
        for _ in range(2):  # one iteration for the socket, and one for the TLS layer above it
            await asyncio.sleep(0)
