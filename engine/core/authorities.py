"""Finds trusted certificate authorities from the standard variables or the system store."""

from __future__ import annotations

import os
import re
import ssl
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Final

import certifi

CA_BUNDLE_VARIABLES: Final = ("SSL_CERT_FILE", "CURL_CA_BUNDLE", "REQUESTS_CA_BUNDLE")
"""Environment variables that name a CA bundle file."""
CA_DIR_VARIABLE: Final = "SSL_CERT_DIR"
"""Variable with a colon-separated list of CA directories in `openssl rehash` format."""

CA_FILE_VARIABLE: Final = "CHRONOS_CA_FILE"
"""Environment variable that names a file of additional trusted authorities."""
CERTIFICATE: Final = "CHRONOS_CLIENT_CERT"
KEY: Final = "CHRONOS_CLIENT_KEY"
"""Environment variables that name the client's own certificate and key files."""

SYSTEM_CA_BUNDLES: Final = (
    "/etc/ssl/certs/ca-certificates.crt",  # Debian, Alpine, Arch
    "/etc/pki/tls/certs/ca-bundle.crt",  # Fedora, Red Hat
    "/etc/ssl/ca-bundle.pem",  # SUSE
    "/etc/ssl/cert.pem",  # BSD, macOS
)

_CERTIFICATE: Final = re.compile(
    rb"-----BEGIN CERTIFICATE-----[A-Za-z0-9+/=\s]+-----END CERTIFICATE-----"
)


def trusted_certificates(*more: Path, environment: Mapping[str, str] = os.environ) -> str:
    """Return the certificates of all trusted authorities as PEM text.

    The certificates named by environment variables are used if there are any. Otherwise the
    system's store is used, or Mozilla's bundle if the system has none.

    Args:
        more: files of additional certificates to trust.
        environment: the environment variables.

    Raises:
        OSError: a file in `more` cannot be read.
        ValueError: a file in `more` contains no certificate.
    """
    certificates = dict.fromkeys(_from_environment(environment)) or dict.fromkeys(_system())
    for path in more:
        extra = _CERTIFICATE.findall(path.read_bytes())
        if not extra:
            raise ValueError(f"{path} contains no certificate in PEM format")
        certificates |= dict.fromkeys(extra)
    return b"\n".join(certificates).decode("ascii") + "\n"


def client_context() -> ssl.SSLContext:
    """Create a client TLS context, with the client certificate if one is configured.

    It trusts the default authorities and those in `CHRONOS_CA_FILE`.

    Raises:
        ValueError: a file named by an environment variable cannot be used.
    """
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    authority, certificate, key = (
        os.environ.get(name, "") for name in (CA_FILE_VARIABLE, CERTIFICATE, KEY)
    )
    try:
        extra_files = [Path(authority)] if authority else []
        context.load_verify_locations(cadata=trusted_certificates(*extra_files))
    except OSError as error:
        raise ValueError(
            f"cannot load the CA file {authority}, which {CA_FILE_VARIABLE} names: "
            f"{error.strerror or error}"
        ) from None
    if certificate:
        try:
            context.load_cert_chain(certificate, key or None, password="")
        except OSError as error:
            named = " and ".join(filter(None, [certificate, key]))
            reason = (
                f"cannot load {named} (from {CERTIFICATE} and {KEY}): {error.strerror or error}"
            )
            raise ValueError(reason) from None
    return context


def _from_environment(environment: Mapping[str, str]) -> Iterator[bytes]:
    paths = [Path(environment[name]) for name in CA_BUNDLE_VARIABLES if environment.get(name)]
    for directory in filter(None, environment.get(CA_DIR_VARIABLE, "").split(":")):
        paths += sorted(Path(directory).glob("*.[0-9]"))
    for path in paths:
        if path.is_file():  # a variable may be left over from another machine
            yield from _CERTIFICATE.findall(path.read_bytes())


def _system() -> list[bytes]:
    files = [path for path in map(Path, SYSTEM_CA_BUNDLES) if path.is_file()]
    return _CERTIFICATE.findall((files or [Path(certifi.where())])[0].read_bytes())
