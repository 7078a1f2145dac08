"""TLS contexts for listeners, and for clients that pin a listener's certificate."""

from __future__ import annotations

import re
import ssl
from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

from engine.core.alarms import Alarm, AlarmCode
from engine.core.clock import DAY_US, SECOND_US, rfc3339
from engine.core.errors import Problem
from engine.core.ids import Instant

_CERTIFICATE: Final = re.compile(
    r"-----BEGIN CERTIFICATE-----[A-Za-z0-9+/=\s]+-----END CERTIFICATE-----"
)
_HINT: Final = "name a PEM file"
_NO_CHECK_TIME: Final = ssl.VerifyFlags(0x200000)
"""OpenSSL's X509_V_FLAG_NO_CHECK_TIME, which Python has no name for."""
_ROUNDS: Final = 4
"""Round trips allowed for an in-memory TLS handshake, which needs at most three."""
WARNING_US: Final = 30 * DAY_US
WARNING_SHARE: Final = 0.2
"""The most of a certificate's lifetime with a warning. Automatic renewal usually leaves a third."""


class Expiry(NamedTuple):
    """When the first certificate of a chain expires, and from when that needs attention."""

    expires_us: Instant
    warning_us: Instant

    def alarms(self, node: str, now_us: Instant) -> Iterator[Alarm]:
        if now_us >= self.warning_us:
            verb = "expired" if now_us >= self.expires_us else "expires"
            yield (
                Alarm(
                    AlarmCode.CERTIFICATE_EXPIRING,
                    f"a TLS certificate of {node} {verb} at {rfc3339(self.expires_us)}: renew the "
                    "certificate or its chain in server.http.tls.cert_file; no restart is needed",
                    node,
                )
            )


class TlsFiles(NamedTuple):
    """A listener's TLS files. `verify_mode` is whether clients must present a certificate."""

    cert: Path
    key: Path
    client_ca: Path | None = None
    verify_mode: ssl.VerifyMode = ssl.CERT_NONE


def listener_context(files: TlsFiles) -> ssl.SSLContext:
    """Create a server TLS context that requires TLS 1.2 or later.

    Raises:
        OSError: a file cannot be read, or the key does not match the certificate (`ssl.SSLError`).
    """
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    context.load_cert_chain(files.cert, files.key, password="")  # never prompt for a passphrase
    if files.client_ca is not None:
        context.load_verify_locations(files.client_ca)
    context.verify_mode = files.verify_mode
    return context


def leaf_certificate(files: TlsFiles) -> str:
    """Return a listener's own certificate as PEM, without the rest of its chain."""
    match = _CERTIFICATE.search(files.cert.read_text(encoding="ascii", errors="replace"))
    return match.group() if match else ""


def certificate_expiry(files: TlsFiles) -> Expiry | None:
    """Return the expiry of a listener's chain, or None if only OpenSSL can parse it."""
    from cryptography import x509  # slow to import

    try:
        chain = x509.load_pem_x509_certificates(files.cert.read_bytes())
    except ValueError, x509.InvalidVersion:
        return None
    first = min(chain, key=lambda certificate: certificate.not_valid_after_utc)
    expires_us = int(first.not_valid_after_utc.timestamp()) * SECOND_US
    lifetime_us = expires_us - first.not_valid_before_utc.timestamp() * SECOND_US
    return Expiry(expires_us, expires_us - min(WARNING_US, int(lifetime_us * WARNING_SHARE)))


def pinned_client_context(certificate: str, own: TlsFiles | None = None) -> ssl.SSLContext:
    """Create a client TLS context that accepts only one pinned server certificate.

    The certificate's name, validity dates and issuer are not checked, so nodes can reach each other
    at any address, even if a clock is wrong.

    Args:
        certificate: the pinned certificate, as PEM.
        own: the files of the certificate that the client presents if the server requests one.
    """
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN | _NO_CHECK_TIME
    context.load_verify_locations(cadata=certificate)
    if own is not None:
        context.load_cert_chain(own.cert, own.key, password="")
    return context


def handshake_error(server: ssl.SSLContext, client: ssl.SSLContext) -> str:
    """Try a TLS handshake in memory, and return why it fails, or "" if it succeeds."""
    to_server, to_client = ssl.MemoryBIO(), ssl.MemoryBIO()
    sides = (
        client.wrap_bio(to_client, to_server),
        server.wrap_bio(to_server, to_client, server_side=True),
    )
    for side in sides * _ROUNDS:
        try:
            side.do_handshake()
        except ssl.SSLWantReadError:
            continue
        except ssl.SSLError as error:
            return getattr(error, "verify_message", "") or error.reason or str(error)
    return ""


def accepts_own_certificate(files: TlsFiles) -> bool:
    """Return whether nodes with these TLS settings accept this node as a TLS client."""
    if files.verify_mode is ssl.CERT_NONE:
        return False
    return not handshake_error(
        listener_context(files), pinned_client_context(leaf_certificate(files), files)
    )


def certificate_file_problems(files: TlsFiles) -> Iterator[Problem]:
    """Yield the problems that make a listener's TLS files unusable, by setting name."""
    named = {"cert_file": files.cert, "key_file": files.key, "client_ca_file": files.client_ca}
    texts = {}
    for field, path in named.items():
        if path is None:
            continue
        try:
            texts[field] = path.read_text(encoding="ascii", errors="replace")
        except OSError as error:
            yield Problem(field, f"{path} cannot be read: {error.strerror}", _HINT)
            continue
        if field == "key_file":
            if "PRIVATE KEY-----" not in texts[field]:
                yield Problem(field, f"{path} contains no private key", _HINT)
            elif "ENCRYPTED" in texts[field]:
                reason = f"{path} is encrypted, and the node cannot prompt for its passphrase"
                yield Problem(
                    field, reason, "use an unencrypted key file that only the node can read"
                )
        elif not _CERTIFICATE.search(texts[field]):
            yield Problem(field, f"{path} contains no certificate", _HINT)


def certificate_key_problem(files: TlsFiles) -> Problem | None:
    """Return the problem with loading a certificate and its key together, or None."""
    try:
        listener_context(files)
    except ssl.SSLError as error:
        if error.reason == "KEY_VALUES_MISMATCH":
            return Problem(
                "key_file",
                f"{files.key} is not the key of {files.cert}",
                "use the certificate's own private key",
            )
        reason = (error.reason or str(error)).lower().replace("_", " ")
        return Problem(
            "cert_file", f"{files.cert} was rejected: {reason}", "issue a new certificate"
        )
    return None
