"""Creates sockets, waits for them, and interrupts that wait from other threads."""

from __future__ import annotations

import os
import select
import socket
import sys
from contextlib import suppress
from typing import Final

READ: Final = select.POLLIN
WRITE: Final = select.POLLOUT
ERROR: Final = select.POLLERR | select.POLLHUP
"""Event masks. `epoll` uses the same values as `poll`."""

_NONBLOCK: Final[int] = getattr(socket, "SOCK_NONBLOCK", 0)


def nonblocking_socket(family: int) -> socket.socket:
    """Create a TCP socket that never blocks."""
    created = socket.socket(family, socket.SOCK_STREAM | _NONBLOCK)
    if not _NONBLOCK:
        created.setblocking(False)
    return created


def keepalive_options(idle_s: int, interval_s: int, probes: int = 9) -> list[tuple[int, int, int]]:
    """Return the `setsockopt` arguments that turn on TCP keepalive."""
    values = {
        "TCP_KEEPIDLE": idle_s,
        "TCP_KEEPALIVE": idle_s,  # its name on macOS
        "TCP_KEEPINTVL": interval_s,
        "TCP_KEEPCNT": probes,
    }
    timing = [
        (socket.IPPROTO_TCP, getattr(socket, name), value)
        for name, value in values.items()
        if hasattr(socket, name)
    ]
    return [(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1), *timing]


def new_poller() -> select.epoll | PortablePoller:
    """Return an `epoll` object, or a replacement with the same methods."""
    return select.epoll() if hasattr(select, "epoll") else PortablePoller()


class PortablePoller:
    """The interface of `select.epoll`, implemented with `poll`."""

    def __init__(self) -> None:
        self._poll = select.poll()
        self.register = self.modify = self._poll.register

    def unregister(self, descriptor: int) -> None:
        with suppress(KeyError):
            self._poll.unregister(descriptor)

    def poll(self, timeout_s: float) -> list[tuple[int, int]]:
        """Wait for events. Like `epoll`, forget the descriptors that have been closed."""
        events = []
        for descriptor, mask in self._poll.poll(timeout_s * 1000):
            if mask & select.POLLNVAL:
                self.unregister(descriptor)
            else:
                events.append((descriptor, mask))
        return events

    def close(self) -> None:
        """Do nothing, because `poll` holds no descriptor."""


class Wakeup:
    """A descriptor that any thread can make readable, to interrupt a poller's wait."""

    _ONE: Final = (1).to_bytes(8, sys.byteorder)

    def __init__(self) -> None:
        if hasattr(os, "eventfd"):
            self.descriptor = self._sink = os.eventfd(0)
        else:
            self.descriptor, self._sink = os.pipe()
        os.set_blocking(self.descriptor, False)
        os.set_blocking(self._sink, False)

    def set(self) -> None:
        with suppress(BlockingIOError):  # a full pipe is already readable
            os.write(self._sink, self._ONE)

    def clear(self) -> None:
        """Reset the descriptor after a poller has reported it as readable."""
        os.read(self.descriptor, 4096)

    def close(self) -> None:
        os.close(self.descriptor)
        if self._sink != self.descriptor:
            os.close(self._sink)
