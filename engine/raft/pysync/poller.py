"""A PySyncObj poller whose wait can be interrupted from any thread with `wake`.

Without it, a command waits for the end of the tick, and a single node commits a tick later (100 ms
by default). The poller does not wait at all while its owner has urgent work, such as unflushed
data.
"""

from __future__ import annotations

from collections.abc import Callable

import pysyncobj.syncobj
from pysyncobj.poller import POLL_EVENT_TYPE, PollPoller

from engine.core.system.sockets import Wakeup


class WakeablePoller(PollPoller):  # type: ignore[misc]  # the library has no type hints
    """A `poll`-based poller that can be woken, with an `urgent` check before waiting."""

    def __init__(self) -> None:
        super().__init__()
        self.urgent: Callable[[], bool] = lambda: False
        self._wakeup = Wakeup()
        self.subscribe(self._wakeup.descriptor, self._on_wake, POLL_EVENT_TYPE.READ)

    def _on_wake(self, _descr: int, _event: int) -> None:
        self._wakeup.clear()

    def wake(self) -> None:
        """Interrupt the poller's current wait, or else its next one."""
        self._wakeup.set()

    def poll(self, timeout: float) -> None:
        """Handle ready events, waiting at most `timeout` seconds for them."""
        super().poll(0.0 if self.urgent() else timeout)

    def close(self) -> None:
        """Close the descriptor that wakes the poller."""
        self.unsubscribe(self._wakeup.descriptor)
        self._wakeup.close()


# The library creates its poller in its constructor and passes it to its sockets there.
pysyncobj.syncobj.createPoller = lambda _kind: WakeablePoller()
