"""The generated certificate authority (CA), and the node certificates that it issues.

Every node has the CA's key, so each renews its own certificate without a quorum. The CA outlives
any cluster, because replacing it would mean visiting every client.
"""

from __future__ import annotations

import ipaddress
import secrets
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Final
from urllib.parse import urlsplit

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from app.config.generated import CA_CERTIFICATE, CA_KEY, NODE_CERTIFICATE, write_generated
from app.config.load import Config, split_address
from engine.core.clock import SystemClock

CA_LIFETIME: Final = timedelta(days=50 * 365)
LIFETIME: Final = timedelta(days=365)
RENEW_BEFORE: Final = timedelta(days=120)
CLOCK_SKEW: Final = timedelta(days=1)
_PEM: Final = serialization.Encoding.PEM


def generated_ca(config: Config) -> str:
    """Return the CA's certificate if the node serves a generated certificate, or else ""."""
    data_dir = config.cluster.data_dir
    is_used = config.server.http.tls.cert_file == data_dir / NODE_CERTIFICATE
    return (data_dir / CA_CERTIFICATE).read_text("ascii") if is_used else ""


def create_ca(data_dir: Path) -> None:
    key = ec.generate_private_key(ec.SECP256R1())
    name = _subject(f"Chronos CA {secrets.token_hex(4)}")
    usage = x509.KeyUsage(
        digital_signature=False,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        key_cert_sign=True,
        crl_sign=True,
        encipher_only=False,
        decipher_only=False,
    )
    certificate = (
        _builder(name, key, _now(), CA_LIFETIME)
        .issuer_name(name)
        .add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
        .add_extension(usage, critical=True)
        .sign(key, hashes.SHA256())
    )
    write_generated(data_dir / CA_KEY, _key_text(key))
    write_generated(data_dir / CA_CERTIFICATE, certificate.public_bytes(_PEM).decode())


def renew_certificate(config: Config, now: datetime | None = None) -> None:
    """Issue the node's certificate, unless it has the right names and months of validity left."""
    data_dir, now, names = config.cluster.data_dir, now or _now(), _host_names(config)
    authority = x509.load_pem_x509_certificate((data_dir / CA_CERTIFICATE).read_bytes())
    path = data_dir / NODE_CERTIFICATE
    with suppress(FileNotFoundError, ValueError):  # a missing or damaged file is replaced
        old = x509.load_pem_x509_certificate(path.read_bytes())
        if (
            old.not_valid_before_utc <= now < old.not_valid_after_utc - RENEW_BEFORE
            and old.issuer == authority.subject
            and names in (extension.value for extension in old.extensions)
        ):
            return
    ca_key = serialization.load_pem_private_key((data_dir / CA_KEY).read_bytes(), None)
    assert isinstance(ca_key, ec.EllipticCurvePrivateKey)
    key = ec.generate_private_key(ec.SECP256R1())
    usages = [ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH]
    issuer_id = x509.AuthorityKeyIdentifier.from_issuer_public_key(ca_key.public_key())
    certificate = (
        _builder(_subject(config.cluster.node_id), key, now, LIFETIME)
        .issuer_name(authority.subject)
        .add_extension(names, critical=False)
        .add_extension(x509.ExtendedKeyUsage(usages), critical=False)
        .add_extension(issuer_id, critical=False)
        .sign(ca_key, hashes.SHA256())
    )
    write_generated(path, certificate.public_bytes(_PEM).decode() + _key_text(key))


def _host_names(config: Config) -> x509.SubjectAlternativeName:
    host, _ = split_address(config.server.http.address)
    public_host = urlsplit(config.notifications.api_url).hostname or host
    names: list[x509.GeneralName] = []
    for name in dict.fromkeys((host, public_host, "localhost", "127.0.0.1", "::1")):
        try:
            names.append(x509.IPAddress(ipaddress.ip_address(name)))
        except ValueError:
            names.append(x509.DNSName(name.encode("idna").decode()))
    return x509.SubjectAlternativeName(names)


def _builder(
    subject: x509.Name, key: ec.EllipticCurvePrivateKey, now: datetime, lifetime: timedelta
) -> x509.CertificateBuilder:
    return (
        x509.CertificateBuilder()
        .subject_name(subject)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - CLOCK_SKEW)
        .not_valid_after(now + lifetime)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
    )


def _subject(name: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])


def _key_text(key: ec.EllipticCurvePrivateKey) -> str:
    key_format = serialization.PrivateFormat.PKCS8
    return key.private_bytes(_PEM, key_format, serialization.NoEncryption()).decode()


def _now() -> datetime:
    return datetime.fromtimestamp(SystemClock().now_us() / 1e6, UTC)
