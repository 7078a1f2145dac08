"""Single-threaded event loop for sockets, timers and calls queued by other threads.

It knows nothing about attempts. Socket-based dispatchers register their sockets with it, and any
other code that needs the thread wakes it.
"""

from __future__ import annotations

import contextlib
import threading
from collections import deque
from collections.abc import Callable
from typing import Final

from engine.core.clock import SECOND_US, Clock
from engine.core.containment import report_item_failure
from engine.core.ids import Instant
from engine.core.system import sockets

READ, WRITE, FAULT = sockets.READ, sockets.WRITE, sockets.ERROR
PAUSE_US: Final = SECOND_US
"""If two polls end further apart than this, the process may have been paused."""

ReadyCallback = Callable[[int, int], None]
"""Callback that receives a file descriptor and its event mask of READ, WRITE and FAULT."""


class Reactor:
    """Event loop that waits for sockets, timers and calls queued by other threads.

    `order` and `wake` may be called from any thread.
    """

    def __init__(self, clock: Clock):
        self._clock = clock
        self._pending_calls: deque[Callable[[], None]] = deque()
        self._before_wait: list[Callable[[], None]] = []
        self._ready: dict[int, ReadyCallback] = {}
        self._due: dict[Callable[[], None], int] = {}
        self._wake_lock = threading.Lock()
        self._closed = False
        self._wall_offset_us = clock.now_us() - clock.monotonic_us()
        self.woke_us = 0
        """Monotonic time at which the last wait ended.

        All events that it returned arrived before then.
        """
        self._wakeup = sockets.Wakeup()
        self._poller = sockets.new_poller()
        self._poller.register(self._wakeup.descriptor, READ)

    @property
    def has_pending_calls(self) -> bool:
        """Whether any queued call is still waiting for `run_pending_calls` to run it."""
        return bool(self._pending_calls)

    @property
    def has_calls_before_wait(self) -> bool:
        """Whether `wait` has calls to run before it polls the sockets."""
        return bool(self._before_wait)

    # ---- callable from any thread ----------------------------------------------------------------

    def order(self, action: Callable[[], None]) -> None:
        """Queue `action` to run in the reactor's thread. This never blocks."""
        self._pending_calls.append(action)
        self.wake()

    def wake(self) -> None:
        """Interrupt the reactor's current wait, or its next one if it is not waiting."""
        # Hold the lock because a closed descriptor's number may have been reused for another file.
        with self._wake_lock:
            if not self._closed:
                self._wakeup.set()

    def close(self) -> None:
        """Close the reactor's descriptors. Later calls to `order` and `wake` have no effect."""
        with self._wake_lock:
            if not self._closed:
                self._closed = True
                self._wakeup.close()
                self._poller.close()

    # ---- only in the reactor's thread ------------------------------------------------------------

    def watch(self, descriptor: int, mask: int, ready: ReadyCallback) -> None:
        """Call `ready` when the descriptor is ready, replacing any earlier mask and callback."""
        if descriptor not in self._ready:
            self._poller.register(descriptor, mask)
        else:
            try:
                self._poller.modify(descriptor, mask)
            except OSError:  # the number was closed and reused
                self._poller.register(descriptor, mask)
        self._ready[descriptor] = ready

    def unwatch(self, descriptor: int) -> None:
        """Stop watching a file descriptor."""
        self._ready.pop(descriptor, None)
        with contextlib.suppress(OSError):  # epoll has already dropped a closed descriptor
            self._poller.unregister(descriptor)

    def call_after(self, wait_us: int | None, action: Callable[[], None]) -> None:
        """Schedule `action` to run once in `wait_us` microseconds, replacing its earlier timer."""
        if wait_us is None:
            self._due.pop(action, None)
        else:
            self._due[action] = self._clock.monotonic_us() + wait_us

    def call_before_wait(self, action: Callable[[], None]) -> None:
        """Run `action` once, before the sockets are polled again."""
        self._before_wait.append(action)

    def run_pending_calls(self) -> None:
        """Run the calls that have been queued for the reactor's thread."""
        while self._pending_calls:
            self._pending_calls.popleft()()
        self._wall_offset_us = self._clock.now_us() - self._clock.monotonic_us()

    def wall_us(self, at_us: int) -> Instant:
        """Convert monotonic time to wall time, using the offset from `run_pending_calls`."""
        return at_us + self._wall_offset_us

    def wait(self, most_s: float) -> None:
        """Wait up to `most_s` seconds, then run the callbacks of ready sockets and due timers."""
        if self._before_wait:
            most_s = 0.0  # these calls may produce results, which no socket event would announce
            while self._before_wait:
                self._before_wait.pop()()
        events = self._poller.poll(self._until_due(most_s))
        former_us, self.woke_us = self.woke_us, self._clock.monotonic_us()
        if self.woke_us - former_us > PAUSE_US:
            # A pause of the process during or just after the poll leaves its result out of date.
            # The responses that arrived meanwhile must be read before their timeouts fire.
            events = self._poller.poll(0)
        for descriptor, mask in events:
            if descriptor == self._wakeup.descriptor:
                self._wakeup.clear()
            elif (ready := self._ready.get(descriptor)) is not None:
                try:
                    ready(descriptor, mask)
                except Exception as error:  # the attempt that uses the socket will time out
                    report_item_failure("socket", str(descriptor), error)
        if self._due:
            self._run_due_timers()

    def _run_due_timers(self) -> None:
        now = self._clock.monotonic_us()
        if now - self.woke_us > PAUSE_US:
            # The process was paused in a callback. Poll again before the later timeouts fire.
            now = self.woke_us
        if min(self._due.values()) <= now:
            for action in [action for action, due in self._due.items() if due <= now]:
                if self._due.pop(action, None) is not None:  # an earlier action may cancel it
                    action()

    def _until_due(self, most_s: float) -> float:
        if not self._due or not most_s:
            return most_s
        left_us = min(self._due.values()) - self._clock.monotonic_us()
        return max(0.0, min(most_s, left_us / 1e6))
