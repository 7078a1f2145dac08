"""TLS for clients that take a context: what is trusted, and what they show."""

from __future__ import annotations

import os
import ssl
import threading
from functools import lru_cache
from pathlib import Path
from typing import IO

import structlog

from engine.core.authorities import trusted_certificates
from engine.model.connection import Connection

log = structlog.get_logger(__name__)
_context_lock = threading.Lock()


def tls_context(server: Connection, ca_file: Path | None) -> ssl.SSLContext:
    """The context for a server: it trusts the usual authorities, the node's own and the server's.

    Raises:
        ValueError: the connection's certificate or key cannot be used.
    """
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(cadata=authorities(server, ca_file))
    if server.certificate:
        with in_memory(server.certificate + "\n" + server.private_key) as file:
            try:
                context.load_cert_chain(path_of(file), password="")
            except ssl.SSLError as error:
                raise ValueError(f"its client certificate cannot be used: {error}") from None
    return context


def shared_context(server: Connection, ca_file: Path | None) -> ssl.SSLContext:
    """Like `tls_context`, but cached, because loading the authorities is slow. Do not modify it."""
    identity = Connection(
        "", ca=server.ca, certificate=server.certificate, private_key=server.private_key
    )
    with _context_lock:
        return _cached_context(identity, ca_file, _trusted(ca_file).text())


@lru_cache(maxsize=64)
def _cached_context(identity: Connection, ca_file: Path | None, _pem: str) -> ssl.SSLContext:
    """`_pem` is part of the cache key, so that a changed file takes effect."""
    return tls_context(identity, ca_file)


def context_by_scheme(
    server: Connection, secured: str, ca_file: Path | None
) -> ssl.SSLContext | None:
    """The context for a server whose URL begins with this scheme; None where it speaks no TLS.

    Raises:
        ValueError: its certificates cannot be used, or would be left out without a word.
    """
    if server.scheme == secured:
        return tls_context(server, ca_file)
    if server.ca or server.certificate:
        raise ValueError(f"it has certificates for TLS; write {secured}://")
    return None


def authorities(server: Connection, ca_file: Path | None) -> str:
    """The certificates of all whom a client of a server trusts, as PEM."""
    return _trusted(ca_file).text() + server.ca


def path_of(file: IO[str]) -> str:
    """Where a file `in_memory` is, while it is open."""
    return f"/proc/self/fd/{file.fileno()}"


def in_memory(text: str) -> IO[str]:
    """A file that only this process has, for libraries that want the path of one."""
    file = os.fdopen(os.memfd_create("chronos-tls"), "w")
    os.fchmod(file.fileno(), 0o600)  # libpq takes no key that others may read
    file.write(text)
    file.flush()
    return file


class Trusted:
    """The certificates of all authorities that a node trusts, with those of a file of its own.

    This is read again once it was changed; where it cannot be, what was read before goes on.
    """

    def __init__(self, ca_file: Path | None):
        self._ca_file = ca_file
        self._version: object = None
        self._text = ""

    def text(self) -> str:
        """All as PEM; the same object while nothing has changed.

        Raises:
            OSError: the file cannot be read, and never was.
            ValueError: it holds no certificate, and never did.
        """
        version = self._looked_at()
        if self._text and version == self._version:
            return self._text
        try:
            self._text = trusted_certificates(*filter(None, [self._ca_file]))
        except (OSError, ValueError) as error:
            if not self._text:
                raise
            log.warning("authorities cannot be read; those of before are trusted", error=str(error))
        self._version = version
        return self._text

    def _looked_at(self) -> object:
        """Another value once the file was changed."""
        if self._ca_file is None:
            return None
        try:
            found = self._ca_file.stat()
        except OSError:
            return None
        return found.st_mtime_ns, found.st_ino, found.st_size


_trusted = lru_cache(maxsize=4)(Trusted)
