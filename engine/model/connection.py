"""A server's address and credentials, in the form that a dispatcher needs to connect."""

from __future__ import annotations

import re
from collections.abc import Callable
from functools import lru_cache
from typing import Final, NamedTuple, Protocol
from urllib.parse import SplitResult, unquote, urlsplit

from engine.model.credentials.hosts import HostPort

_REFERENCE: Final = r"\$\{[^{}]*\}"
_URL: Final = re.compile(
    rf"([a-z][a-z0-9+.-]*)://(?:((?:{_REFERENCE}|[^:/?#@])*)(?::((?:{_REFERENCE}|[^/?#@])*))?@)?"
    r"([^/?#@\x00-\x20\x7f]*)([/?#][^\x00-\x20\x7f]*)?",
    re.IGNORECASE,
)
_URL_HINT: Final = "use scheme://host:port"


class CredentialLease(Protocol):
    """The source of a connection's temporary credentials. Its methods never block."""

    def current(self) -> Connection:
        """Return the connection with credentials that are valid now, or raise `SecretPending`."""

    def discard(self) -> None:
        """Stop using these credentials, because a server rejected them."""


class Connection(NamedTuple):
    """A server's URL and its decrypted credentials.

    `url` contains no credentials, and may list several hosts separated by commas. `ca` has
    additional trusted CA certificates, and `certificate` and `private_key` identify the client, all
    as PEM. `descriptors` are the message descriptors of a gRPC server, as base64.

    `auth` is the type of the credentials, and the fields after it configure how they are exchanged
    for a token, as in the `connection` resource kind. `vaulted` has the values fetched from vaults,
    by name. `host_keys` identifies an SSH server, in the format that `host_keys_of` reads.

    Opening a connection replaces `node_identity` and `role` with temporary credentials and their
    `lease`. A client that may outlive those credentials calls `renewed` before each request.
    """

    url: str
    username: str = ""
    password: str = ""
    ca: str = ""
    certificate: str = ""
    private_key: str = ""
    descriptors: str = ""
    auth: str = "password"
    token_url: str = ""
    tenant: str = ""
    scope: str = ""
    audience: str = ""
    vaulted: tuple[tuple[str, str], ...] = ()
    host_keys: str = ""
    session_token: str = ""
    node_identity: bool = False
    role: str = ""
    external_id: str = ""
    lease: CredentialLease | None = None

    def at(self, path: str) -> str:
        """Return the full URL of a path on this server.

        >>> Connection("https://host/api/").at("/run?day=1")
        'https://host/api/run?day=1'
        """
        return f"{self.url.rstrip('/')}{path}" if path else self.url

    @property
    def origin(self) -> str:
        """The scheme, host and port of the connection's URL."""
        parts = split_url(self.url)
        return f"{parts.scheme}://{parts.netloc}"

    def hosts(self, port: int) -> list[HostPort]:
        """Return the connection's hosts, using `port` for those without one; see `hosts_of`.

        >>> Connection("kafka://a:1,b").hosts(9092)
        [HostPort(host='a', port=1), HostPort(host='b', port=9092)]
        """
        addresses = map(urlsplit, (f"//{host}" for host in split_url(self.url).netloc.split(",")))
        return [HostPort(host.hostname or "", host.port or port) for host in addresses]

    @property
    def scheme(self) -> str:
        """The scheme of the connection's URL in lower case, which identifies the protocol."""
        return self.url.partition("://")[0].lower()

    def is_secured(self, scheme: str) -> bool:
        """Return whether the connection uses TLS: it has this URL scheme or has certificates."""
        return self.scheme == scheme or bool(self.ca or self.certificate)

    @property
    def path(self) -> str:
        """The URL's path without its leading slash, such as a database or virtual host name."""
        return unquote(split_url(self.url).path.removeprefix("/"))

    def filled(self, fill: Callable[[str], str]) -> Connection:
        """Return a copy of the connection with `fill` applied to each of its credentials."""
        return self._replace(
            username=fill(self.username),
            password=fill(self.password),
            private_key=fill(self.private_key),
            session_token=fill(self.session_token),
        )


def split_url(url: str) -> SplitResult:
    """Split a URL like `urlsplit`, but also accept an IPv6 address in a list of hosts.

    Recent versions of `urlsplit` reject that.

    >>> split_url("kafka://a:1,[::1]:2/x")[:3]
    ('kafka', 'a:1,[::1]:2', '/x')
    """
    if listed := re.fullmatch(r"([^/?#]*//)([^/?#]*,[^/?#]*)(.*)", url):
        return urlsplit(listed[1] + listed[3])._replace(netloc=listed[2])
    return urlsplit(url)


@lru_cache(maxsize=1024)
def connection_of(url: str) -> Connection:
    """Parse a URL with embedded credentials, which may be secret references, as a connection.

    >>> connection_of("nats://ann:a%40b@host:4222/x")[:3]
    ('nats://host:4222/x', 'ann', 'a@b')
    >>> connection_of("redis://:${secret:ops/redis}@host")[:3]
    ('redis://host', '', '${secret:ops/redis}')

    Raises:
        ValueError: the URL is not a valid server URL.
    """
    match = _URL.fullmatch(url)
    if match is None:
        raise ValueError(f"is not a server URL; {_URL_HINT}")
    scheme, username, password, hosts, rest = match.groups(default="")
    server = Connection(f"{scheme.lower()}://{hosts}{rest}", unquote(username), unquote(password))
    if not all(host and 0 < port <= 0xFFFF for host, port in server.hosts(1)):
        raise ValueError(f"names no host; {_URL_HINT}")
    return server
