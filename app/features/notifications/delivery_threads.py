"""Gives each channel its own threads, so that one that hangs delays no other."""

from __future__ import annotations

from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Final, NamedTuple

THREADS_PER_CHANNEL: Final = 8


class _Channel(NamedTuple):
    threads: ThreadPoolExecutor
    deliveries: list[Future[None]]


class DeliveryThreads:
    """The threads of the channels that have messages to send. Only one thread may call it."""

    def __init__(self) -> None:
        self._channels: dict[str, _Channel] = {}

    def submit(self, channel: str, deliver: Callable[[], None]) -> None:
        """Start a delivery once one of its channel's threads is free."""
        if channel not in self._channels:
            threads = ThreadPoolExecutor(THREADS_PER_CHANNEL, "notify")
            self._channels[channel] = _Channel(threads, [])
        threads, deliveries = self._channels[channel]
        deliveries.append(threads.submit(deliver))

    def release_idle(self) -> None:
        """End the threads of the channels whose deliveries have all finished."""
        for name, (threads, deliveries) in [*self._channels.items()]:
            deliveries[:] = (delivery for delivery in deliveries if not delivery.done())
            if not deliveries:
                threads.shutdown(wait=False)
                del self._channels[name]

    def shutdown(self, *, cancel: bool) -> None:
        """Let all threads end. Waiting for a slow channel would block the event loop."""
        for channel in self._channels.values():
            channel.threads.shutdown(wait=False, cancel_futures=cancel)
