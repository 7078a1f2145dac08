"""Egress rules: the hosts and networks that a namespace may call.

A host name is checked when a job is saved, and each of its IP addresses when it is called.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import lru_cache
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network, ip_address, ip_network
from typing import Any, Final, NamedTuple

from engine.model.credentials.hosts import HostPort, host_port_of, read_host

_PLAIN_HTTP: Final = ("http", "docker+tcp")
"""The URL schemes whose clients a cloud metadata server can respond to."""


class _Rule(NamedTuple):
    """An egress rule: a host, its subdomains or a network, with an optional port."""

    host: str
    includes_subdomains: bool
    network: IPv4Network | IPv6Network | None
    port: int | None

    def covers(self, endpoint: HostPort, address: IPv4Address | IPv6Address | None) -> bool:
        if self.port not in (None, endpoint.port):
            return False
        if self.network is not None:
            return address is not None and address in self.network
        return (
            endpoint.host.endswith(f".{self.host}")
            if self.includes_subdomains
            else endpoint.host == self.host
        )


@lru_cache(maxsize=4096)
def read_rule(text: str) -> _Rule:
    """Parse a host or network in a namespace's egress rules.

    >>> read_rule("10.0.0.0/8").network, read_rule("*.example.com:443")[:2]
    (IPv4Network('10.0.0.0/8'), ('example.com', True))

    Raises:
        ValueError: the text is neither a host nor a network.
    """
    if "/" in text:
        try:
            return _Rule(
                "", includes_subdomains=False, network=ip_network(text, strict=False), port=None
            )
        except ValueError:
            raise ValueError(f"{text[:60]!r} is not a valid network; write 10.0.0.0/8") from None
    host, port, below = read_host(text)
    address = _address(host)
    return _Rule(host, below, ip_network(address) if address else None, port)


def _address(text: str) -> IPv4Address | IPv6Address | None:
    """Parse an IP address, unwrapping IPv4-mapped IPv6; return None if it is not one."""
    try:
        address = ip_address(text.partition("%")[0])
    except ValueError:
        return None
    return (address.ipv4_mapped or address) if isinstance(address, IPv6Address) else address


@lru_cache(maxsize=4096)  # called for every run
def _is_listed(rules: tuple[str, ...], host: str, port: int, address: str) -> bool:
    return bool(EgressPolicy("", denied=rules).refusal(host, port, address))


class EgressPolicy(NamedTuple):
    """The hosts that a namespace may and may not call.

    An empty `allowed` list allows every host. `denied` always takes precedence.

    >>> reach = EgressPolicy("etl", denied=("10.0.0.0/8",))
    >>> reach.refusal("db.test", 80), reach.refusal("db.test", 80, "10.0.0.5")
    ('', 'db.test:80 (10.0.0.5) is denied to the namespace etl, by 10.0.0.0/8')
    """

    namespace: str
    allowed: tuple[str, ...] = ()
    denied: tuple[str, ...] = ()
    also: EgressPolicy | None = None
    """The rules of a second namespace, which must allow a host as well."""
    metadata_servers: tuple[str, ...] = ()
    """The hosts that the node's settings deny, because they give out its cloud identity."""

    def needs_addresses(self, scheme: str) -> bool:
        """Return whether the host name in a URL with this scheme must be resolved to be checked."""
        if self.metadata_servers and scheme in _PLAIN_HTTP:
            return True
        if self.also is not None and self.also.needs_addresses(scheme):
            return True
        return any(read_rule(text).network for text in (*self.allowed, *self.denied))

    def refusal(self, host: str, port: int, address: str = "") -> str:
        """Return why a host may not be called, or "" if nothing known so far forbids it.

        Args:
            host: the host's name or IP address.
            port: the port to call.
            address: the IP address to which the name resolves; empty before it is resolved.
        """
        if self.metadata_servers and _is_listed(self.metadata_servers, host, port, address):
            return (
                f"{HostPort(host, port)} is a cloud metadata server, which the setting "
                "dispatcher.node_identity.strict denies to every namespace; use a connection "
                "with node_identity: true"
            )
        if self.also is not None and (reason := self.also.refusal(host, port, address)):
            return reason
        if not (self.allowed or self.denied):
            return ""
        endpoint, ip = HostPort(host.lower().removesuffix("."), port), _address(address or host)
        label = f"{endpoint} ({address})" if address not in ("", endpoint.host) else str(endpoint)
        for text in self.denied:
            if read_rule(text).covers(endpoint, ip):
                return f"{label} is denied to the namespace {self.namespace}, by {text}"
        rules = [read_rule(text) for text in self.allowed]
        if not rules or any(rule.covers(endpoint, ip) for rule in rules):
            return ""
        if ip is None and any(rule.network for rule in rules):
            return ""  # decided once the name is resolved
        return f"{label} is not among the hosts that the namespace {self.namespace} may call"

    def refusal_of(self, url: str) -> str:
        """Return why a URL's host may not be called, or "" if nothing known so far forbids it."""
        endpoint = host_port_of(url)
        if endpoint is not None:
            return self.refusal(*endpoint)
        restriction = f"the namespace {self.namespace} may call only some hosts"
        return f"its host can be read in more than one way, and {restriction}"


def egress_policy_of(namespace: str, body: Mapping[str, Any]) -> EgressPolicy | None:
    """Return the egress rules in a namespace's document; None if it has no restrictions."""
    allowed, denied = (tuple(body.get(name, ())) for name in ("allowed_hosts", "denied_hosts"))
    return EgressPolicy(namespace, allowed, denied) if allowed or denied else None


def combined_egress_policy(
    reach_in: Callable[[str], EgressPolicy | None], namespace: str, connection: str
) -> EgressPolicy | None:
    """Combine a namespace's egress rules with those of its connection's namespace.

    Args:
        reach_in: returns the rules of one namespace.
        namespace: empty for a cluster-wide resource.
        connection: the connection as `namespace/name`; empty if none is used.
    """
    own_rules = reach_in(namespace) if namespace else None
    owner = connection.partition("/")[0]
    connection_rules = reach_in(owner) if owner not in ("", namespace) else None
    return (
        own_rules._replace(also=connection_rules)
        if own_rules and connection_rules
        else own_rules or connection_rules
    )
