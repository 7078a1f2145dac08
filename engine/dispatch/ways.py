"""How libcurl gets to a host: proxies, authorities, certificates, and what a namespace may call."""

from __future__ import annotations

import socket
import threading
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import IO, Any, Final
from urllib.parse import urlencode

import pycurl

from engine.core.clock import Clock
from engine.core.errors import ChronosError
from engine.dispatch.grants import Call, Own, Token, token_of
from engine.dispatch.outbound import HostRefused, HttpSettings, is_direct, proxies_of
from engine.dispatch.tls import Trusted, in_memory, path_of
from engine.model.connection import Connection
from engine.model.hosts import place_of
from engine.model.reach import Reach

ANSWER_MAX: Final = 256 * 1024
CALL_S: Final = 30
"""So long a token may take."""
PEM: Final = "PEM"


class Authorities:
    """The certificates that a node trusts, in a file that only this process has.

    Libcurl wants a file, and reads it once a day: changed ones get a new name.
    """

    def __init__(self, trusted: Trusted):
        self._trusted = trusted
        self._lock = threading.Lock()
        self._text = ""
        self._files: list[IO[str]] = []

    def path(self) -> str:
        """The path of the file as it is now."""
        text = self._trusted.text()
        if text is not self._text:
            with self._lock:
                if text is not self._text:
                    # The one before may be read yet by who connects.
                    for old in self._files[:-1]:
                        old.close()
                    self._files = [*self._files[-1:], in_memory(text)]
                    self._text = text
        return path_of(self._files[-1])

    def close(self) -> None:
        """Give the files back."""
        for file in self._files:
            file.close()
        self._files, self._text = [], ""


class Ways:
    """See the module; may be used in any thread."""

    def __init__(self, settings: HttpSettings, clock: Clock):
        self._settings = settings
        self._clock = clock
        self._trusted = Trusted(settings.ca_file)
        self._authorities = Authorities(self._trusted)
        self.proxies = proxies_of(settings)

    def set_up(
        self,
        handle: Any,
        url: str,
        server: Connection | None,
        reach: Reach | None,
        refusals: list[str],
    ) -> None:
        """Have a curl handle take the way to a URL.

        Args:
            handle: fresh or reset.
            url: in ASCII.
            server: the connection that it belongs to.
            reach: what may be called; None where that is anything.
            refusals: gets for each address the reason why it was not called; empty where it was.
        """
        handle.setopt(pycurl.URL, url)
        handle.setopt(pycurl.PROTOCOLS, pycurl.PROTO_HTTP | pycurl.PROTO_HTTPS)
        handle.setopt(pycurl.NOSIGNAL, 1)
        secured = url[:6].lower() == "https:"
        # Set even where there is none: libcurl would look into the environment by itself.
        proxy = self.proxies.https if secured else self.proxies.http
        handle.setopt(pycurl.PROXY, proxy)
        handle.setopt(pycurl.NOPROXY, self.proxies.direct)
        if reach is not None:
            _guard(handle, url, reach, refusals, self.proxies.direct if proxy else "*")
        authorities = self._authorities.path()
        handle.setopt(pycurl.CAINFO, authorities)
        handle.setopt(pycurl.PROXY_CAINFO, authorities)
        if secured:
            self._identify(handle, server)

    def _identify(self, handle: Any, server: Connection | None) -> None:
        """Show a client's certificate, and trust the server's own authorities."""
        if server is not None and server.ca:
            more = self._trusted.text() + server.ca
            handle.setopt(pycurl.CAINFO_BLOB, more.encode())
        if server is not None and server.certificate:
            handle.setopt(pycurl.SSLCERTTYPE, PEM)
            handle.setopt(pycurl.SSLCERT_BLOB, server.certificate.encode())
            handle.setopt(pycurl.SSLKEYTYPE, PEM)
            handle.setopt(pycurl.SSLKEY_BLOB, server.private_key.encode())
        elif self._settings.cert_file is not None:
            # Read at each new connection, and so anew once they are changed.
            handle.setopt(pycurl.SSLCERT, str(self._settings.cert_file))
            handle.setopt(pycurl.SSLKEY, str(self._settings.key_file or self._settings.cert_file))

    def token(self, server: Connection, reach: Reach | None) -> Token:
        """Get a token that a server takes, and wait for it.

        Raises:
            ChronosError: there is none.
        """
        own = Own(self._settings.google_identity, self._settings.azure_identity)
        return token_of(
            server, own, lambda call: self._call(call, server, reach), self._clock.now_us()
        )

    def _call(self, call: Call, server: Connection, reach: Reach | None) -> tuple[int, bytes]:
        """Request a token; as `request`."""
        body = None if call.form is None else urlencode(call.form).encode()
        headers = {**call.headers, "Accept": "application/json"}
        return self.request(call.url, headers, body, reach, CALL_S, server)

    def request(
        self,
        url: str,
        headers: Mapping[str, str],
        body: bytes | None,
        reach: Reach | None,
        timeout_s: float,
        server: Connection | None = None,
    ) -> tuple[int, bytes]:
        """POST a body, or GET without one. Blocks, and does not follow redirects.

        Returns:
            The status and the first `ANSWER_MAX` bytes of the response.

        Raises:
            HostRefused: the host is not allowed.
            ChronosError: there is no response.
        """
        response = bytearray()

        def write(data: bytes) -> None:
            response.extend(data[: ANSWER_MAX - len(response)])

        with self._handle(url, server, reach, timeout_s) as handle:
            handle.setopt(pycurl.WRITEFUNCTION, write)
            lines = [f"{name}: {value}" for name, value in headers.items()]
            handle.setopt(pycurl.HTTPHEADER, [*lines, "Expect:"])
            if body is not None:
                handle.setopt(pycurl.POSTFIELDS, body)
            handle.perform()
            return int(handle.getinfo(pycurl.RESPONSE_CODE)), bytes(response)

    def connect(self, url: str, server: Connection, reach: Reach | None, timeout_s: float) -> None:
        """Connect to a URL and disconnect without a request; raises as `request` does."""
        with self._handle(url, server, reach, timeout_s) as handle:
            handle.setopt(pycurl.CONNECT_ONLY, 1)
            handle.perform()

    @contextmanager
    def _handle(
        self, url: str, server: Connection | None, reach: Reach | None, timeout_s: float
    ) -> Iterator[Any]:
        """A curl handle for one blocking call, whose errors become a `ChronosError`."""
        if reach is not None and (reason := reach.refusal_of(url)):
            raise HostRefused(reason)
        handle, refusals = pycurl.Curl(), list[str]()
        try:
            self.set_up(handle, url, server, reach, refusals)
            handle.setopt(pycurl.TIMEOUT_MS, int(timeout_s * 1000))
            yield handle
        except pycurl.error as error:
            if refusals and all(refusals):
                raise HostRefused(refusals[-1]) from None
            raise ChronosError(f"no answer from {place_of(url)}: {error.args[1]}") from None
        finally:
            handle.close()

    def close(self) -> None:
        """Give everything back."""
        self._authorities.close()


class _Opened(socket.socket):
    """A socket for libcurl, which takes a copy of its descriptor: this one is closed at once."""

    def __del__(self) -> None:
        self.close()


def _guard(handle: Any, url: str, reach: Reach, refusals: list[str], direct: str) -> None:
    """Have libcurl connect only to addresses that may be called.

    What goes through a proxy is judged by its name alone: the proxy looks it up. Who goes which
    way is said here, so that nothing is taken for proxied which is not.
    """
    place = place_of(url)
    assert place is not None, "whoever sends it has asked for its name"
    host, port = place
    if not is_direct(host, direct):
        handle.setopt(pycurl.NOPROXY, "")
        return
    handle.setopt(pycurl.PROXY, "")

    def is_refused(address: str) -> bool:
        refusals.append(reach.refusal(host, port, address))
        return bool(refusals[-1])

    def opened(_purpose: int, where: Any) -> Any:
        family, kind, protocol, address = where
        return pycurl.SOCKET_BAD if is_refused(address[0]) else _Opened(family, kind, protocol)

    def before(address: str, *_: object) -> int:
        """Also on a connection that is used again, which somebody else may have opened."""
        return int(pycurl.PREREQFUNC_ABORT if is_refused(address) else pycurl.PREREQFUNC_OK)

    handle.setopt(pycurl.OPENSOCKETFUNCTION, opened)
    handle.setopt(pycurl.PREREQFUNCTION, before)
