"""Where a server is and how to log in there, as whoever sends needs it."""

from __future__ import annotations

import re
from collections.abc import Callable
from functools import lru_cache
from typing import Final, NamedTuple
from urllib.parse import SplitResult, unquote, urlsplit

from engine.model.hosts import Place

_REFERENCE: Final = r"\$\{[^{}]*\}"
_URL: Final = re.compile(
    rf"([a-z][a-z0-9+.-]*)://(?:((?:{_REFERENCE}|[^:/?#@])*)(?::((?:{_REFERENCE}|[^/?#@])*))?@)?"
    r"([^/?#@\x00-\x20\x7f]*)([/?#][^\x00-\x20\x7f]*)?",
    re.IGNORECASE,
)
_WRITTEN: Final = "write scheme://host:port"


class Connection(NamedTuple):
    """A server and its credentials, opened.

    `url` has none, and may name several hosts with commas between them. `ca` has certificates of
    authorities that are trusted besides, `certificate` and `private_key` what the client shows, all
    as PEM. `descriptors` are of the messages of a gRPC server, as base64. `auth` says what the
    credentials are, and the rest how they become a token, as in `engine/model/kinds/connection.py`.
    `vaulted` has what vaults gave for it, by its names. By `host_keys` an SSH server is known, as
    `engine/model/host_keys.py` reads them.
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

    def at(self, path: str) -> str:
        """The URL of a path there.

        >>> Connection("https://host/api/").at("/run?day=1")
        'https://host/api/run?day=1'
        """
        return f"{self.url.rstrip('/')}{path}" if path else self.url

    @property
    def origin(self) -> str:
        """Scheme, host and port of its URL."""
        parts = split_url(self.url)
        return f"{parts.scheme}://{parts.netloc}"

    def hosts(self, port: int) -> list[Place]:
        """Its hosts, each with its port or this one; see `hosts_of`.

        >>> Connection("kafka://a:1,b").hosts(9092)
        [Place(host='a', port=1), Place(host='b', port=9092)]
        """
        found = map(urlsplit, (f"//{host}" for host in split_url(self.url).netloc.split(",")))
        return [Place(host.hostname or "", host.port or port) for host in found]

    @property
    def scheme(self) -> str:
        """How its URL begins: which protocol it speaks."""
        return self.url.partition("://")[0].lower()

    def is_secured(self, scheme: str) -> bool:
        """Whether it speaks TLS: its URL begins with this scheme, or it has certificates."""
        return self.scheme == scheme or bool(self.ca or self.certificate)

    @property
    def path(self) -> str:
        """What follows the hosts, without its first slash: a database, a virtual host."""
        return unquote(split_url(self.url).path.removeprefix("/"))

    def filled(self, fill: Callable[[str], str]) -> Connection:
        """The same with other texts in place of its credentials."""
        return self._replace(
            username=fill(self.username),
            password=fill(self.password),
            private_key=fill(self.private_key),
        )


def split_url(url: str) -> SplitResult:
    """Like `urlsplit`, which in recent Pythons rejects an IPv6 address in a list of hosts.

    >>> split_url("kafka://a:1,[::1]:2/x")[:3]
    ('kafka', 'a:1,[::1]:2', '/x')
    """
    if listed := re.fullmatch(r"([^/?#]*//)([^/?#]*,[^/?#]*)(.*)", url):
        return urlsplit(listed[1] + listed[3])._replace(netloc=listed[2])
    return urlsplit(url)


@lru_cache(maxsize=1024)
def connection_of(url: str) -> Connection:
    """What a URL says that carries its own credentials; they may be the names of secrets.

    >>> connection_of("nats://ann:a%40b@host:4222/x")[:3]
    ('nats://host:4222/x', 'ann', 'a@b')
    >>> connection_of("redis://:${secret:ops/redis}@host")[:3]
    ('redis://host', '', '${secret:ops/redis}')

    Raises:
        ValueError: it is none.
    """
    found = _URL.fullmatch(url)
    if found is None:
        raise ValueError(f"is no URL of a server; {_WRITTEN}")
    scheme, username, password, hosts, rest = found.groups(default="")
    server = Connection(f"{scheme.lower()}://{hosts}{rest}", unquote(username), unquote(password))
    if not all(host and 0 < port <= 0xFFFF for host, port in server.hosts(1)):
        raise ValueError(f"names no host; {_WRITTEN}")
    return server
