"""DNS resolution for Raft peers that are configured by host name.

PySyncObj caches results for ten minutes, but a replaced container comes back at a new address. It
also resolves names in the tick thread, where an unreachable name server would block heartbeats.
"""

from __future__ import annotations

import ipaddress
import socket
import threading

import pysyncobj.node
import pysyncobj.transport

LOOKUP_WAIT_S = 0.02
"""How long the tick thread waits for a DNS lookup. Most finish within this time."""


class PeerResolver:
    """Starts a background DNS lookup on each call, and returns the latest known address."""

    def __init__(self) -> None:
        self._addresses: dict[str, str] = {}
        self._lookups: dict[str, threading.Thread] = {}

    def resolve(self, host: str) -> str | None:
        """Return a host's IP address, or None if no lookup has succeeded yet.

        PySyncObj calls this method by name.
        """
        host = host.strip("[]")  # IPv6 addresses are bracketed before a port
        if _is_address(host):
            return host
        lookup = self._lookups.get(host)
        if lookup is None or not lookup.is_alive():
            lookup = threading.Thread(target=self._look_up, args=(host,), name="names", daemon=True)
            self._lookups[host] = lookup
            lookup.start()
        lookup.join(LOOKUP_WAIT_S)
        return self._addresses.get(host)

    def _look_up(self, host: str) -> None:
        try:
            self._addresses[host] = look_up(host)
        except OSError, UnicodeError:  # the pod or the name server is gone: keep the old address
            return


def _is_address(host: str) -> bool:
    """Return whether a host is already an IP address."""
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True


def look_up(host: str) -> str:
    """Resolve a host name, preferring IPv4. This call blocks.

    Raises:
        OSError: the name cannot be resolved.
    """
    records = socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)
    families = {
        family: str(socket_address[0]) for family, _, _, _, socket_address in reversed(records)
    }
    return families.get(socket.AF_INET) or next(iter(families.values()))


def resolve_bind_address(address: str) -> str:
    """Resolve the host in this node's own "host:port", to get the address to listen on.

    Raises:
        OSError: the name cannot be resolved.
    """
    host, _, port = address.rpartition(":")
    return f"{look_up(host.strip('[]'))}:{port}"


_names = PeerResolver()
# Both modules import the library's own resolver by name.
pysyncobj.node.globalDnsResolver = pysyncobj.transport.globalDnsResolver = lambda: _names
