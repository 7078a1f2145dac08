"""Builds client TLS contexts from trusted authorities and client certificates."""

from __future__ import annotations

import ssl
import threading
from functools import lru_cache
from pathlib import Path

import structlog

from engine.core.authorities import trusted_certificates
from engine.core.system.files import PrivateFile
from engine.model.connection import Connection

log = structlog.get_logger(__name__)
_context_lock = threading.Lock()


def tls_context(server: Connection, ca_file: Path | None) -> ssl.SSLContext:
    """Return a TLS context that trusts the system's, the node's and the connection's CAs.

    Raises:
        ValueError: the connection's certificate or key cannot be used.
    """
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(cadata=trusted_ca_pem(server, ca_file))
    if server.certificate:
        with PrivateFile(server.certificate + "\n" + server.private_key) as file:
            try:
                context.load_cert_chain(file.path, password="")
            except ssl.SSLError as error:
                raise ValueError(
                    f"the connection's client certificate cannot be used: {error}"
                ) from None
    return context


def shared_context(server: Connection, ca_file: Path | None, sslmode: str = "") -> ssl.SSLContext:
    """Return a cached TLS context for a connection. Callers must not modify it.

    Contexts are cached because loading the certificate authorities is slow. They verify the
    server's certificate and name, unless the `sslmode` of a database asks for less.
    """
    identity = Connection(
        "", ca=server.ca, certificate=server.certificate, private_key=server.private_key
    )
    with _context_lock:
        pem = _trust_store(ca_file).text()
        # Only a lease would make a connection unhashable.
        return _cached_context(identity, ca_file, sslmode, pem)  # type: ignore[arg-type]


@lru_cache(maxsize=64)
def _cached_context(
    identity: Connection, ca_file: Path | None, sslmode: str, _pem: str
) -> ssl.SSLContext:
    """Build a TLS context. `_pem` is in the cache key so a changed CA file takes effect."""
    context = tls_context(identity, ca_file)
    if sslmode:
        context.check_hostname = sslmode == "verify-full"
        if not sslmode.startswith("verify"):
            context.verify_mode = ssl.CERT_NONE
    return context


def context_by_scheme(
    server: Connection, secured: str, ca_file: Path | None
) -> ssl.SSLContext | None:
    """Return a TLS context if the server's URL has the `secured` scheme, otherwise None.

    Raises:
        ValueError: the connection's certificates are unusable, or would be silently ignored.
    """
    if server.scheme == secured:
        return tls_context(server, ca_file)
    if server.ca or server.certificate:
        raise ValueError(
            f"the connection has TLS certificates but does not use TLS; use {secured}://"
        )
    return None


def trusted_ca_pem(server: Connection, ca_file: Path | None) -> str:
    """Return the certificates of all authorities trusted for a connection, as PEM."""
    return _trust_store(ca_file).text() + server.ca


class TrustStore:
    """The certificate authorities that a node trusts, including those in its own CA file.

    The file is reloaded when it changes. If it cannot be read, the previous certificates stay in
    use.
    """

    def __init__(self, ca_file: Path | None):
        self._ca_file = ca_file
        self._version: object = None
        self._text = ""

    def text(self) -> str:
        """Return all trusted certificates as PEM, as the same object while nothing changes.

        Raises:
            OSError: the CA file cannot be read and has never been loaded.
            ValueError: the CA file contains no certificate and has never been loaded.
        """
        version = self._file_version()
        if self._text and version == self._version:
            return self._text
        try:
            self._text = trusted_certificates(*filter(None, [self._ca_file]))
        except (OSError, ValueError) as error:
            if not self._text:
                raise
            log.warning(
                "cannot reload the CA file; keeping the previous certificates", error=str(error)
            )
        self._version = version
        return self._text

    def _file_version(self) -> object:
        """Return a value that changes whenever the CA file changes."""
        if self._ca_file is None:
            return None
        try:
            stat = self._ca_file.stat()
        except OSError:
            return None
        return stat.st_mtime_ns, stat.st_ino, stat.st_size


_trust_store = lru_cache(maxsize=4)(TrustStore)
