"""TLS for the REST API, with certificate reloading and client certificates."""

from __future__ import annotations

import hashlib
import ssl
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

import structlog

from engine.core.certificates import (
    Expiry,
    TlsFiles,
    certificate_expiry,
    leaf_certificate,
    listener_context,
)

log = structlog.get_logger(__name__)

HANDSHAKE_S: Final = 5.0
"""Seconds that a client has to complete the TLS handshake."""
HANDSHAKES_MAX: Final = 256
"""Approximate limit on concurrent TLS handshakes, in addition to the API's connections."""
NAMES: Final = "chronos.certificate"
"""Key under which a connection's state stores the names in the client certificate."""
_NAMED: Final = ("DNS", "email", "URI", "IP Address")


class _RefusableConnection(ssl.SSLObject):
    """A TLS connection that can be refused before its handshake."""

    is_refused = False

    def do_handshake(self) -> None:
        """Perform the TLS handshake, unless the connection was refused.

        Raises:
            SSLError: there are too many clients.
        """
        if self.is_refused:
            raise ssl.SSLError("TLS handshake refused: too many clients are connecting")
        super().do_handshake()


class ReloadingTlsContext(ssl.SSLContext):
    """A server TLS context that reloads its certificate files when they change.

    New connections use the current files, and open connections are not interrupted.

    Args:
        files: the listener's certificate, key and client CA files.
        is_crowded: returns whether the server is too busy to accept more clients.

    Attributes:
        certificate: the certificate currently presented to clients, as PEM.
        expiry: when that certificate or its chain expires.
    """

    certificate: str
    expiry: Expiry | None
    _files: TlsFiles
    _is_crowded: Callable[[], bool]
    _current: ssl.SSLContext
    _file_stamps: tuple[object, ...]

    def __new__(cls, files: TlsFiles, is_crowded: Callable[[], bool]) -> ReloadingTlsContext:
        """Create a TLS context from certificate files.

        Raises:
            OSError: the files cannot be used.
        """
        self = super().__new__(cls, ssl.PROTOCOL_TLS_SERVER)
        self._files = files
        self._is_crowded = is_crowded
        self._file_stamps = _stamps(files)
        self._load_certificates()
        return self

    def renew(self) -> bool:
        """Reload the certificate files if they changed, and return whether they were reloaded.

        If the files cannot be used, for example while only one of them has been replaced, the
        previous certificate stays in use.
        """
        stamps = _stamps(self._files)
        if stamps == self._file_stamps:
            return False
        self._file_stamps = stamps
        try:
            self._load_certificates()
        except OSError as error:
            reason = getattr(error, "reason", None) or str(error)
            log.warning(
                "certificate reload failed, keeping the previous certificates", reason=reason
            )
            return False
        log.info("certificates reloaded", file=str(self._files.cert))
        return True

    def _load_certificates(self) -> None:
        context = listener_context(self._files)
        context.sslobject_class = _RefusableConnection
        self._current, self.certificate = context, leaf_certificate(self._files)
        self.expiry = certificate_expiry(self._files)

    def wrap_bio(self, *given: Any, **named: Any) -> ssl.SSLObject:
        """Create a TLS connection that uses the most recently loaded certificates."""
        connection = self._current.wrap_bio(*given, **named)
        assert isinstance(connection, _RefusableConnection)
        connection.is_refused = self._is_crowded()
        return connection


def certificate_names(connection: ssl.SSLObject | None) -> tuple[str, ...]:
    """Return the SHA-256 fingerprint and the names of a verified client certificate."""
    certificate = connection.getpeercert() if connection is not None else None
    der = connection.getpeercert(binary_form=True) if connection is not None else None
    if not certificate or der is None:
        return ()
    subject: Any = certificate.get("subject", ())
    alt_names: Any = certificate.get("subjectAltName", ())
    common = [value for part in subject for key, value in part if key == "commonName"]
    named = [value for kind, value in alt_names if kind in _NAMED]
    return (hashlib.sha256(der).hexdigest(), *common, *named)


def _stamps(files: TlsFiles) -> tuple[object, ...]:
    return tuple(_stamp(path) for path in (files.cert, files.key, files.client_ca) if path)


def _stamp(path: Path) -> object:
    try:
        stat = path.stat()
    except OSError:
        return None
    return stat.st_ino, stat.st_size, stat.st_mtime_ns
