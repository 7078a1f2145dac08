"""The hosts and networks that a namespace may call.

A name is checked when a job is saved, and each of its addresses when it is called.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import lru_cache
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network, ip_address, ip_network
from typing import Any, Final, NamedTuple

from engine.model.hosts import Place, place_of, read_host

RULES_MAX: Final = 200


class _Rule(NamedTuple):
    """A host, perhaps with those below it, or a network; and perhaps a port."""

    host: str
    below: bool
    network: IPv4Network | IPv6Network | None
    port: int | None

    def covers(self, place: Place, address: IPv4Address | IPv6Address | None) -> bool:
        if self.port not in (None, place.port):
            return False
        if self.network is not None:
            return address is not None and address in self.network
        return place.host.endswith(f".{self.host}") if self.below else place.host == self.host


@lru_cache(maxsize=4096)
def read_rule(text: str) -> _Rule:
    """What somebody wrote as a host or a network.

    >>> read_rule("10.0.0.0/8").network, read_rule("*.example.com:443")[:2]
    (IPv4Network('10.0.0.0/8'), ('example.com', True))

    Raises:
        ValueError: it is neither.
    """
    if "/" in text:
        try:
            return _Rule("", below=False, network=ip_network(text, strict=False), port=None)
        except ValueError:
            raise ValueError(f"{text[:60]!r} is no network; write 10.0.0.0/8") from None
    host, port, below = read_host(text)
    address = _address(host)
    return _Rule(host, below, ip_network(address) if address else None, port)


def _address(text: str) -> IPv4Address | IPv6Address | None:
    """An address; one of IPv4 that is written as one of IPv6 is what it stands for."""
    try:
        found = ip_address(text.partition("%")[0])
    except ValueError:
        return None
    return (found.ipv4_mapped or found) if isinstance(found, IPv6Address) else found


class Reach(NamedTuple):
    """What a namespace allows, everything where it names nothing, and what it denies in any case.

    >>> reach = Reach("etl", denied=("10.0.0.0/8",))
    >>> reach.refusal("db.test", 80), reach.refusal("db.test", 80, "10.0.0.5")
    ('', 'db.test:80 (10.0.0.5) is denied to the namespace etl, by 10.0.0.0/8')
    """

    namespace: str
    allowed: tuple[str, ...] = ()
    denied: tuple[str, ...] = ()
    also: Reach | None = None
    """The rules of a second namespace, which must allow a host as well."""

    @property
    def needs_addresses(self) -> bool:
        """Whether a name alone does not tell."""
        if self.also is not None and self.also.needs_addresses:
            return True
        return any(read_rule(text).network for text in (*self.allowed, *self.denied))

    def refusal(self, host: str, port: int, address: str = "") -> str:
        """Why a host may not be called, as far as is known; empty where it may.

        Args:
            host: its name, or its address.
            port: of it.
            address: where its name leads; empty while nobody has looked it up.
        """
        if self.also is not None and (reason := self.also.refusal(host, port, address)):
            return reason
        place, found = Place(host.lower().removesuffix("."), port), _address(address or host)
        where = f"{place} ({address})" if address not in ("", place.host) else str(place)
        for text in self.denied:
            if read_rule(text).covers(place, found):
                return f"{where} is denied to the namespace {self.namespace}, by {text}"
        rules = [read_rule(text) for text in self.allowed]
        if not rules or any(rule.covers(place, found) for rule in rules):
            return ""
        if found is None and any(rule.network for rule in rules):
            return ""  # its address will tell
        return f"{where} is not among the hosts that the namespace {self.namespace} may call"

    def refusal_of(self, url: str) -> str:
        """The same for where a URL leads."""
        place = place_of(url)
        if place is not None:
            return self.refusal(*place)
        whose = f"the namespace {self.namespace} may call only some hosts"
        return f"its host can be read in more than one way, and {whose}"


def reach_of(namespace: str, body: Mapping[str, Any]) -> Reach | None:
    """What the description of a namespace says; None where its jobs may call anything."""
    allowed, denied = (tuple(body.get(name, ())) for name in ("allowed_hosts", "denied_hosts"))
    return Reach(namespace, allowed, denied) if allowed or denied else None


def reach_through(
    reach_in: Callable[[str], Reach | None], namespace: str, connection: str
) -> Reach | None:
    """The rules of a namespace together with those of the connection that it uses.

    Args:
        reach_in: returns the rules of one namespace.
        namespace: empty for a cluster-wide resource.
        connection: as `namespace/name`; empty if none is used.
    """
    own = reach_in(namespace) if namespace else None
    owner = connection.partition("/")[0]
    other = reach_in(owner) if owner not in ("", namespace) else None
    return own._replace(also=other) if own and other else own or other
