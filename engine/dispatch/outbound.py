"""What a node's operator decides about HTTP targets: ways, certificates, redirects, retries."""

from __future__ import annotations

import re
from dataclasses import dataclass
from ipaddress import ip_address, ip_network
from pathlib import Path
from typing import Final
from urllib.request import getproxies_environment

from engine.core.errors import ChronosError

LOOPBACK: Final = "localhost,127.0.0.0/8,::1"
"""What is on this machine is never asked for through a proxy."""


class HostRefused(ChronosError):
    """A namespace may not call a host; the message names the host and the rule."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HttpSettings:
    """See the module.

    Attributes:
        proxy: URL of the proxy that all targets are called through; empty leaves it to the
            variables of the environment, see `proxies_of`.
        no_proxy: hosts that are called directly, as in `NO_PROXY`.
        ca_file: certificates of authorities that are trusted besides those of the environment, or
            of the system; see `engine/core/authorities.py`.
        cert_file: what the node shows to servers that want a certificate; of jobs with a
            connection that has one, that is shown.
        key_file: of the certificate, if it is not in the same file.
        google_identity: URL of the metadata server that says who this machine is to Google; empty
            where jobs may not call as the machine.
        azure_identity: the same of Azure.
        follows_redirects: whether an attempt goes on where a redirect points.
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
    """Through which proxy a target is called, by the scheme of its URL; empty where directly.

    `direct` names hosts as libcurl's NOPROXY has them.
    """

    http: str
    https: str
    direct: str


def proxies_of(settings: HttpSettings) -> Proxies:
    """The proxies of the settings, otherwise those of the environment.

    Variables mean what libcurl says they do: `http_proxy`, `https_proxy`, `all_proxy`, `no_proxy`,
    and in capitals. `HTTP_PROXY` in capitals counts, too, but not in a CGI program, where any
    caller could set it.
    """
    found = getproxies_environment()
    every = settings.proxy or found.get("all", "")
    direct = (settings.no_proxy or found.get("no", "")).strip()
    if direct != "*":  # which stands for all, and only by itself
        direct = f"{direct},{LOOPBACK}" if direct else LOOPBACK
    return Proxies(
        http=settings.proxy or found.get("http", every),
        https=settings.proxy or found.get("https", every),
        direct=direct,
    )


def is_direct(host: str, direct: str) -> bool:
    """Whether a host is called without a proxy, by what `Proxies.direct` says.

    >>> is_direct("a.internal", "internal,10.0.0.0/8"), is_direct("10.1.2.3", "x 10.0.0.0/8")
    (True, True)
    >>> is_direct("ainternal", ".internal"), is_direct("10.test", "10.0.0.0/8")
    (False, False)
    """
    if direct == "*":
        return True
    entries = [one.strip(".").lower() for one in re.split(r"[,\s]+", direct) if one.strip(".")]
    try:
        address = ip_address(host)
    except ValueError:
        return any(host == one or host.endswith(f".{one}") for one in entries)
    return any(_holds(one, address) for one in entries)


def _holds(network: str, address: object) -> bool:
    try:
        return address in ip_network(network, strict=False)
    except ValueError:  # a name
        return False
