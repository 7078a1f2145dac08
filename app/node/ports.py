"""Checks a node's ports before it starts, and finds free ones if none were chosen."""

from __future__ import annotations

import errno
import os
import socket
import time
from typing import Final

from app.config.node import Config
from app.config.values import split_address
from engine.core.errors import ChronosError

PORTS_SEARCHED_MAX: Final = 200
CONNECT_TIMEOUT_S: Final = 2.0
PORT_WAIT_S: Final = 2.0
"""Seconds to wait for a port that a stopping node may still hold."""


class PortUnavailable(ChronosError):
    """A node cannot listen on an address. Free the port, or configure another."""


def check_ports(config: Config) -> None:
    """Check that a node can listen on both its HTTP and its Raft address.

    Raises:
        PortUnavailable: an address is unavailable. The message names the port and its setting.
    """
    listeners = {
        "server.http": (config.server.http, "--http"),
        "cluster.raft": (config.cluster.raft, "--raft"),
    }
    for section, (listener, flag) in listeners.items():
        address = listener.bind_address
        setting = f"{section}.listen" if listener.listen else f"{flag} or {section}.address"
        end = time.monotonic() + PORT_WAIT_S
        while (refusal := listen_error(address)) == errno.EADDRINUSE and time.monotonic() < end:
            time.sleep(0.1)
        if refusal:
            is_in_use = refusal == errno.EADDRINUSE
            reason = (
                "another program is listening on it" if is_in_use else os.strerror(refusal).lower()
            )
            raise PortUnavailable(
                f"cannot listen on {address}: {reason}; choose another address with {setting}"
            )


def listen_error(address: str) -> int:
    """Try to listen on `host:port`, and return the errno, or 0 on success."""
    host, port = split_address(address)
    try:
        family, kind, _, _, socket_address = socket.getaddrinfo(
            host, port, type=socket.SOCK_STREAM
        )[0]
        with socket.socket(family, kind) as listener:
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            listener.bind(socket_address)
            listener.listen(1)
    except socket.gaierror:
        return errno.EADDRNOTAVAIL
    except OSError as error:
        return error.errno or errno.EIO
    return 0


def free_ports(first: str, count: int = 1) -> list[str]:
    """Return `count` addresses on consecutive free ports, searching upwards from `first`.

    If there are none, return those starting at `first`, so that a node reports what is wrong.
    """
    host, port = split_address(first)
    url_host = f"[{host}]" if ":" in host else host
    candidates = [
        f"{url_host}:{port + offset}"
        for offset in range(min(PORTS_SEARCHED_MAX, 1 + 0xFFFF - port))
    ]
    free = [not listen_error(address) for address in candidates]
    for start in range(len(candidates) - count + 1):
        if all(free[start : start + count]):
            return candidates[start : start + count]
    return candidates[:count]


def is_listening(address: str) -> bool:
    """Return whether something accepts connections at an address."""
    try:
        socket.create_connection(split_address(address), CONNECT_TIMEOUT_S).close()
    except OSError:
        return False
    return True
