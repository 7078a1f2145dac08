"""The policy for outbound calls: a namespace's allowed hosts, and the node's proxies and CAs.

Jobs receive it through `Resolver`. Everything else that calls out gets a `Route` from `Egress`.
"""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace
from functools import cached_property
from urllib.parse import urlsplit

from engine.core.errors import ChronosError
from engine.dispatch.credentials.tls import trusted_ca_pem
from engine.dispatch.dispatcher import WorkerLimits
from engine.dispatch.http.outbound import HostRefused, HttpSettings, Proxies, is_direct, proxies_of
from engine.dispatch.secrets.substitution import (
    CloudLogin,
    OpenConnection,
    await_secrets,
    namespaces_using,
    no_cloud_login,
    no_connections,
)
from engine.model.connection import Connection
from engine.model.credentials.node_identity import NodeIdentityPolicy
from engine.model.egress import EgressPolicy, combined_egress_policy
from engine.model.targets.server import WEB, hosts_of


@dataclass(frozen=True)
class Route:
    """The proxies, certificate authorities and allowed hosts for one caller's requests.

    Attributes:
        settings: the node's proxies and certificate authorities.
        reach: the hosts that the caller may connect to, or None if it may connect to any.
    """

    settings: HttpSettings = field(default_factory=HttpSettings)
    reach: EgressPolicy | None = None

    @classmethod
    def of_node(cls, limits: WorkerLimits) -> Route:
        """Return the proxy and CA settings for a dispatcher or message source.

        They allow any host, because the caller has already checked the hosts.
        """
        return cls(
            HttpSettings(proxy=limits.proxy, no_proxy=limits.no_proxy, ca_file=limits.ca_file)
        )

    @cached_property
    def _proxies(self) -> Proxies:
        return proxies_of(self.settings)

    def proxy_for(self, scheme: str, host: str) -> str:
        """Return a host's proxy URL, or "" for a direct connection. Only HTTP is proxied."""
        if scheme not in WEB or is_direct(host, self._proxies.direct):
            return ""
        proxy = self._proxies.https if scheme == "https" else self._proxies.http
        return proxy if not proxy or "://" in proxy else f"http://{proxy}"

    def bypassing_proxy(self, urls: Iterable[str]) -> Route:
        """Return a copy of these network settings that bypasses the proxy for these URLs' hosts."""
        hosts = [host for url in urls if (host := urlsplit(url).hostname)]
        if not hosts or self._proxies.direct == "*":
            return self
        no_proxy = ",".join([self._proxies.direct, *hosts])
        return replace(self, settings=replace(self.settings, no_proxy=no_proxy))

    def authorities(self, server: Connection) -> str:
        """Return the certificate authorities that are trusted for a server, as PEM."""
        return trusted_ca_pem(server, self.settings.ca_file)

    def check_host(self, host: str, port: int, address: str = "") -> None:
        """Raise `HostRefused` if a name, or an address that it resolved to, is not allowed."""
        if self.reach is not None and (reason := self.reach.refusal(host, port, address)):
            raise HostRefused(reason)

    async def check(self, scheme: str, host: str, port: int) -> None:
        """Check a host and all its addresses, for a client that picks an address itself.

        A proxy resolves names itself, so only the name of a proxied host is checked.

        Raises:
            HostRefused: the host is not allowed.
            ChronosError: the host name cannot be resolved.
        """
        self.check_host(host, port)
        needs_addresses = self.reach is not None and self.reach.needs_addresses(scheme)
        if not needs_addresses or self.proxy_for(scheme, host):
            return
        loop = asyncio.get_running_loop()
        try:
            addresses = await loop.getaddrinfo(host, port, type=socket.SOCK_STREAM)
        except (OSError, UnicodeError) as error:
            raise ChronosError(f"{host} cannot be resolved: {error}") from error
        for *_, address in addresses:
            self.check_host(host, port, str(address[0]))

    async def check_server(self, server: Connection) -> None:
        """Check that every host of a connection, with all its addresses, is allowed."""
        for host, port in hosts_of(server) if self.reach is not None else ():
            await self.check(server.scheme, host, port)

    def connect(self, host: str, port: int, timeout_s: float) -> socket.socket:
        """Open a direct TCP connection to an allowed address of a host. Blocks.

        Raises:
            HostRefused: none of its addresses is allowed.
            OSError: none of the allowed addresses accepts a connection.
        """
        self.check_host(host, port)
        errors: list[Exception] = []
        for *_, address in socket.getaddrinfo(host, port, type=socket.SOCK_STREAM):
            try:
                self.check_host(host, port, str(address[0]))
                return socket.create_connection((str(address[0]), port), timeout_s)
            except HostRefused as refusal:
                errors.append(refusal)
            except OSError as error:
                errors.insert(0, error)
        raise errors[0]


class Egress:
    """Provides the proxies, CAs and allowed hosts for outbound calls that are not a job's.

    Args:
        settings: the node's proxies and certificate authorities.
        reach_of: returns the hosts that a namespace may call.
        open_connection: returns a connection with its credentials, by `namespace/name`.
        cloud_login: gives a connection its temporary cloud credentials.
        identity: the restrictions on the node's cloud identity.
    """

    def __init__(
        self,
        settings: HttpSettings,
        reach_of: Callable[[str], EgressPolicy | None],
        open_connection: OpenConnection = no_connections,
        cloud_login: CloudLogin = no_cloud_login,
        identity: NodeIdentityPolicy | None = None,
    ):
        self.identity = identity or NodeIdentityPolicy()
        self._settings = settings
        self._reach_of = reach_of
        self._open_connection = open_connection
        self._cloud_login = cloud_login

    def route(self, namespace: str = "", connection: str = "") -> Route:
        """Return the proxies, CAs and allowed hosts for a resource's outbound calls.

        A cluster-wide resource has no namespace.

        The rules of both the resource's namespace and its connection's namespace apply.
        """
        return Route(self._settings, combined_egress_policy(self._reach_of, namespace, connection))

    async def open(
        self, connection: str, namespace: str = "", *, check: bool = True
    ) -> tuple[Connection, Route]:
        """Open a connection, and return it with its proxies, CAs and allowed hosts.

        Args:
            connection: the connection's `namespace/name`.
            namespace: the namespace of the resource that uses the connection.
            check: False if the client checks each request itself, as those of `http_client` do.

        Raises:
            ChronosError: the connection cannot be opened, or one of its hosts is not allowed.
        """
        route = self.route(namespace, connection)
        server = await self._logged_in(connection, namespace, route)
        if check:
            await route.check_server(server)
        return server, route

    async def open_for_cluster(self, connection: str) -> tuple[Connection, Route]:
        """Open a connection for backups, cold storage, regions or the fleet.

        These may call any host: restricting a namespace's jobs must not stop them.
        """
        route = self.route()
        return await self._logged_in(connection, "", route), route

    async def _logged_in(self, connection: str, namespace: str, route: Route) -> Connection:
        server = await await_secrets(lambda: self._open_connection(connection))
        if not (server.node_identity or server.role):
            return server
        namespaces = namespaces_using(connection, namespace)
        return await await_secrets(lambda: self._cloud_login(server, namespaces, route.reach))
