"""A node's settings for HTTP targets: proxies, certificates, identities and redirects."""

from __future__ import annotations

import re
from dataclasses import dataclass
from ipaddress import ip_address, ip_network
from pathlib import Path
from typing import Final
from urllib.request import getproxies_environment

from engine.core.errors import ChronosError

LOOPBACK: Final = "localhost,127.0.0.0/8,::1"
"""Local addresses, which are never called through a proxy."""


class HostRefused(ChronosError):
    """A namespace is not allowed to call a host. The message names the host and the rule."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HttpSettings:
    """A node's settings for calling HTTP targets.

    Attributes:
        proxy: the URL of the proxy for all targets. If empty, environment variables are used; see
            `proxies_of`.
        no_proxy: hosts that are called directly, in the format of `NO_PROXY`.
        ca_file: certificate authorities to trust in addition to those of the environment or system.
        cert_file: the client certificate for servers that request one. A connection's own
            certificate takes precedence.
        key_file: the client certificate's private key, if it is in a separate file.
        google_identity: the URL of the Google metadata server that provides this machine's
            identity. Empty if jobs may not use that identity.
        azure_identity: the same for Azure.
        follows_redirects: whether attempts follow HTTP redirects.
    """

    proxy: str = ""
    no_proxy: str = ""
    ca_file: Path | None = None
    cert_file: Path | None = None
    key_file: Path | None = None
    google_identity: str = ""
    azure_identity: str = ""
    follows_redirects: bool = False


@dataclass(frozen=True, slots=True)
class Proxies:
    """The proxy for each URL scheme. An empty value means a direct connection.

    `direct` lists the hosts that bypass the proxy, in libcurl's NOPROXY format.
    """

    http: str
    https: str
    direct: str


def proxies_of(settings: HttpSettings) -> Proxies:
    """Return the proxies from the node's settings, falling back to environment variables.

    The variables work as in libcurl: `http_proxy`, `https_proxy`, `all_proxy` and `no_proxy`, in
    lower or upper case. Upper-case `HTTP_PROXY` is also honored, except in a CGI program, where any
    client could set it.
    """
    from_environment = getproxies_environment()
    every = settings.proxy or from_environment.get("all", "")
    direct = (settings.no_proxy or from_environment.get("no", "")).strip()
    if direct != "*":  # the wildcard only works on its own
        direct = f"{direct},{LOOPBACK}" if direct else LOOPBACK
    return Proxies(
        http=settings.proxy or from_environment.get("http", every),
        https=settings.proxy or from_environment.get("https", every),
        direct=direct,
    )


def is_direct(host: str, direct: str) -> bool:
    """Return whether a host bypasses the proxy, according to a `Proxies.direct` list.

    >>> is_direct("a.internal", "internal,10.0.0.0/8"), is_direct("10.1.2.3", "x 10.0.0.0/8")
    (True, True)
    >>> is_direct("ainternal", ".internal"), is_direct("10.test", "10.0.0.0/8")
    (False, False)
    """
    if direct == "*":
        return True
    entries = [
        entry.strip(".").lower() for entry in re.split(r"[,\s]+", direct) if entry.strip(".")
    ]
    try:
        address = ip_address(host)
    except ValueError:
        return any(host == entry or host.endswith(f".{entry}") for entry in entries)
    return any(_network_contains(entry, address) for entry in entries)


def _network_contains(network: str, address: object) -> bool:
    try:
        return address in ip_network(network, strict=False)
    except ValueError:  # a host name, not a network
        return False
