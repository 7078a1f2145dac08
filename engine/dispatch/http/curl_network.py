"""Network settings for libcurl: proxies, CAs, client certificates and allowed hosts."""

from __future__ import annotations

import socket
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any, Final
from urllib.parse import urlencode

import pycurl

from engine.core.clock import Clock
from engine.core.errors import ChronosError
from engine.core.system.files import PrivateFile
from engine.dispatch import pooling
from engine.dispatch.credentials.grants import MetadataEndpoints, Token, TokenRequest, fetch_token
from engine.dispatch.credentials.tls import TrustStore
from engine.dispatch.http.outbound import HostRefused, HttpSettings, is_direct, proxies_of
from engine.model.connection import Connection
from engine.model.credentials.hosts import host_port_of
from engine.model.egress import EgressPolicy

RESPONSE_BYTES_MAX: Final = 256 * 1024
TOKEN_TIMEOUT_S: Final = 30
"""Timeout for a token request, in seconds."""
PEM: Final = "PEM"


class CaBundleFile:
    """The node's trusted CA certificates, in a file that is private to this process.

    libcurl needs a file and caches it for a day, so changed certificates get a new path.
    """

    def __init__(self, trusted: TrustStore):
        self._trusted = trusted
        self._lock = threading.Lock()
        self._text = ""
        self._files: list[PrivateFile] = []

    def path(self) -> str:
        """Return the path of a file that contains the current CA certificates."""
        text = self._trusted.text()
        if text is not self._text or self._files[-1].was_deleted:
            with self._lock:
                if text is not self._text or self._files[-1].was_deleted:
                    # Keep the previous file, which a connecting transfer may still read.
                    for old in self._files[:-1]:
                        old.close()
                    self._files = [*self._files[-1:], PrivateFile(text)]
                    self._text = text
        return self._files[-1].path

    def close(self) -> None:
        """Close the CA certificate files."""
        for file in self._files:
            file.close()
        self._files, self._text = [], ""


class CurlNetwork:
    """Applies the node's proxy, TLS and allowed-host settings to curl handles. Thread-safe."""

    def __init__(self, settings: HttpSettings, clock: Clock):
        self._settings = settings
        self._clock = clock
        self._trusted = TrustStore(settings.ca_file)
        self.authorities = CaBundleFile(self._trusted)
        self.proxies = proxies_of(settings)

    def set_up(
        self,
        handle: Any,
        url: str,
        server: Connection | None,
        reach: EgressPolicy | None,
        refusals: list[str],
        allows_send: Callable[[], bool] = lambda: True,
    ) -> None:
        """Configure a curl handle with a URL and the network settings for reaching it.

        Args:
            handle: a new or reset curl handle.
            url: the URL, in ASCII.
            server: the connection that the URL belongs to.
            reach: the hosts that may be called, or None if unrestricted.
            refusals: receives one entry for each address tried: why it was blocked, or "" if it was
                allowed.
            allows_send: called before each send. If it returns False, the transfer is aborted.
        """
        handle.setopt(pycurl.URL, url)
        handle.setopt(pycurl.PROTOCOLS, pycurl.PROTO_HTTP | pycurl.PROTO_HTTPS)
        handle.setopt(pycurl.NOSIGNAL, 1)
        handle.setopt(pycurl.TCP_NODELAY, 1)
        handle.setopt(pycurl.TCP_KEEPALIVE, 1)
        handle.setopt(pycurl.TCP_KEEPIDLE, pooling.KEEPALIVE_IDLE_S)
        handle.setopt(pycurl.TCP_KEEPINTVL, pooling.KEEPALIVE_INTERVAL_S)
        secured = url[:6].lower() == "https:"
        # Set it even if it is empty, or libcurl would use the proxy from the environment.
        proxy = self.proxies.https if secured else self.proxies.http
        handle.setopt(pycurl.PROXY, proxy)
        handle.setopt(pycurl.NOPROXY, self.proxies.direct)
        direct = self.proxies.direct if proxy else "*"
        is_refused = (
            None if reach is None else _restrict_addresses(handle, url, reach, refusals, direct)
        )

        def before_send(address: str, *_: object) -> int:
            """Check the address again, because another job may have opened the connection."""
            is_allowed = not (is_refused and is_refused(address)) and allows_send()
            return int(pycurl.PREREQFUNC_OK if is_allowed else pycurl.PREREQFUNC_ABORT)

        handle.setopt(pycurl.PREREQFUNCTION, before_send)
        authorities = self.authorities.path()
        handle.setopt(pycurl.CAINFO, authorities)
        handle.setopt(pycurl.PROXY_CAINFO, authorities)
        if secured:
            self._configure_certificates(handle, server)

    def _configure_certificates(self, handle: Any, server: Connection | None) -> None:
        """Configure a curl handle with the client certificate and the connection's own CAs."""
        if server is not None and server.ca:
            pem = self._trusted.text() + server.ca
            handle.setopt(pycurl.CAINFO_BLOB, pem.encode())
        if server is not None and server.certificate:
            handle.setopt(pycurl.SSLCERTTYPE, PEM)
            handle.setopt(pycurl.SSLCERT_BLOB, server.certificate.encode())
            handle.setopt(pycurl.SSLKEYTYPE, PEM)
            handle.setopt(pycurl.SSLKEY_BLOB, server.private_key.encode())
        elif self._settings.cert_file is not None:
            # libcurl reads these files for each new connection, so changes take effect.
            handle.setopt(pycurl.SSLCERT, str(self._settings.cert_file))
            handle.setopt(pycurl.SSLKEY, str(self._settings.key_file or self._settings.cert_file))

    def token(self, server: Connection, reach: EgressPolicy | None) -> Token:
        """Fetch an access token for a connection, blocking until it arrives.

        Raises:
            ChronosError: no token could be obtained.
        """
        cloud_identity = MetadataEndpoints(
            self._settings.google_identity, self._settings.azure_identity
        )
        return fetch_token(
            server,
            cloud_identity,
            lambda call: self._call(call, server, reach),
            self._clock.now_us(),
        )

    def _call(
        self, call: TokenRequest, server: Connection, reach: EgressPolicy | None
    ) -> tuple[int, bytes]:
        """Send a token request, and return the response's status and body."""
        body = None if call.form is None else urlencode(call.form).encode()
        headers = {**call.headers, "Accept": "application/json"}
        return self.request(call.url, headers, body, reach, TOKEN_TIMEOUT_S, server)

    def request(
        self,
        url: str,
        headers: Mapping[str, str],
        body: bytes | None,
        reach: EgressPolicy | None,
        timeout_s: float,
        server: Connection | None = None,
        on_header: Callable[[bytes], None] | None = None,
    ) -> tuple[int, bytes]:
        """POST a body, or GET without one. Blocks, and does not follow redirects.

        `on_header` receives each status line and header line of the response.

        Returns:
            The status and the first `RESPONSE_BYTES_MAX` bytes of the response.

        Raises:
            HostRefused: the host is not allowed.
            ChronosError: there is no response.
        """
        response = bytearray()

        def write(data: bytes) -> None:
            response.extend(data[: RESPONSE_BYTES_MAX - len(response)])

        with self._handle(url, server, reach, timeout_s) as handle:
            handle.setopt(pycurl.WRITEFUNCTION, write)
            if on_header is not None:
                handle.setopt(pycurl.HEADERFUNCTION, on_header)
            lines = [f"{name}: {value}" for name, value in headers.items()]
            handle.setopt(pycurl.HTTPHEADER, [*lines, "Expect:"])
            if body is not None:
                handle.setopt(pycurl.POSTFIELDS, body)
            handle.perform()
            return int(handle.getinfo(pycurl.RESPONSE_CODE)), bytes(response)

    def connect(
        self, url: str, server: Connection, reach: EgressPolicy | None, timeout_s: float
    ) -> None:
        """Test that a URL accepts connections, without a request. Raises as `request` does."""
        with self._handle(url, server, reach, timeout_s) as handle:
            handle.setopt(pycurl.CONNECT_ONLY, 1)
            handle.perform()

    @contextmanager
    def _handle(
        self, url: str, server: Connection | None, reach: EgressPolicy | None, timeout_s: float
    ) -> Iterator[Any]:
        """Provide a curl handle for one blocking call, converting its errors to `ChronosError`."""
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
            raise ChronosError(f"no answer from {host_port_of(url)}: {error.args[1]}") from None
        finally:
            handle.close()

    def close(self) -> None:
        """Close the CA certificate files that were created for libcurl."""
        self.authorities.close()


class _CurlSocket(socket.socket):
    """Socket that closes when it is dropped, because libcurl duplicates its descriptor."""

    def __del__(self) -> None:
        self.close()


def _restrict_addresses(
    handle: Any, url: str, reach: EgressPolicy, refusals: list[str], direct: str
) -> Callable[[str], bool] | None:
    """Make a curl handle connect only to allowed addresses, and return the test for a refused one.

    A proxied request is checked by host name only, because the proxy resolves the name. Whether to
    use the proxy is decided here, so that a direct connection is never mistaken for a proxied one.
    """
    endpoint = host_port_of(url)
    assert endpoint is not None, "the sender has already checked the URL's host"
    host, port = endpoint
    if not is_direct(host, direct):
        handle.setopt(pycurl.NOPROXY, "")
        return None
    handle.setopt(pycurl.PROXY, "")

    def is_refused(address: str) -> bool:
        refusals.append(reach.refusal(host, port, address))
        return bool(refusals[-1])

    def opened(_purpose: int, socket_address: Any) -> Any:
        family, kind, protocol, address = socket_address
        return pycurl.SOCKET_BAD if is_refused(address[0]) else _CurlSocket(family, kind, protocol)

    handle.setopt(pycurl.OPENSOCKETFUNCTION, opened)
    return is_refused
