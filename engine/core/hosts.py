"""Detects URLs that refer to the local machine."""

from __future__ import annotations

import ipaddress
from urllib.parse import urlsplit


def is_this_machine(url: str) -> bool:
    """Return whether a URL's host is localhost or a loopback address.

    >>> is_this_machine("http://127.0.0.1:8080"), is_this_machine("http://[::1]:1/a")
    (True, True)
    >>> is_this_machine("http://chronos.example")
    False
    """
    host = urlsplit(url).hostname or ""
    if host == "localhost" or host.endswith(".localhost"):
        return True
    return is_loopback_ip(host)


def is_loopback_ip(host: str) -> bool:
    """Return whether a host is written as a loopback IP address."""
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return False
