"""A PySyncObj poller whose wait can be interrupted from any thread with `wake`.

Without it, a command waits for the end of the tick, and a single node commits a tick later (100 ms
by default). The poller does not wait at all while its owner has urgent work, such as unflushed
data.
"""

from __future__ import annotations

import os
from collections.abc import Callable

import pysyncobj.syncobj
from pysyncobj.poller import POLL_EVENT_TYPE, PollPoller


class WakeablePoller(PollPoller):  # type: ignore[misc]  # the library has no type hints
    """A `poll`-based poller with an eventfd to wake it, and an `urgent` check before waiting."""

    def __init__(self) -> None:
        super().__init__()
        self.urgent: Callable[[], bool] = lambda: False
        self._wake_fd = os.eventfd(0, os.EFD_NONBLOCK | os.EFD_CLOEXEC)
        self.subscribe(self._wake_fd, self._on_wake, POLL_EVENT_TYPE.READ)

    def _on_wake(self, _descr: int, _event: int) -> None:
        os.eventfd_read(self._wake_fd)

    def wake(self) -> None:
        """Interrupt the poller's current wait, or else its next one."""
        os.eventfd_write(self._wake_fd, 1)

    def poll(self, timeout: float) -> None:
        """Handle ready events, waiting at most `timeout` seconds for them."""
        super().poll(0.0 if self.urgent() else timeout)

    def close(self) -> None:
        """Close the poller's eventfd."""
        self.unsubscribe(self._wake_fd)
        os.close(self._wake_fd)


# The library creates its poller in its constructor and passes it to its sockets there.
pysyncobj.syncobj.createPoller = lambda _kind: WakeablePoller()
