"""SSH login with a private key or a password, including host key verification."""

from __future__ import annotations

import asyncio
from typing import Final

import asyncssh

from engine.dispatch.pooling import KEEPALIVE_INTERVAL_S
from engine.model.connection import Connection
from engine.model.credentials.host_keys import HostKeys
from engine.model.targets.ssh import host_keys_of

_ALGORITHMS_BY_KEY_TYPE: Final = {
    "ssh-ed25519": ("ssh-ed25519",),
    "ecdsa-": ("ecdsa-sha2-nistp256", "ecdsa-sha2-nistp384", "ecdsa-sha2-nistp521"),
    "ssh-rsa": ("rsa-sha2-512", "rsa-sha2-256"),
}
"""Host key algorithms by key prefix in known_hosts, in OpenSSH's order of preference."""
_NO_SUCH_KEY: Final = (asyncssh.KeyExchangeFailed, asyncssh.ConnectionLost, OSError)
"""Errors from a host that has no key of the requested types. Some hosts just disconnect."""
_CERTIFICATE_SUFFIX: Final = "-cert-v01@openssh.com"


class _HostKeyValidator(asyncssh.SSHClient):
    """Verifies SSH host keys by fingerprint and remembers the first key that it rejected."""

    def __init__(self, fingerprints: frozenset[str]):
        self._fingerprints = fingerprints
        self.refused: asyncssh.SSHKey | None = None

    def validate_host_public_key(
        self, host: str, addr: str, port: int, key: asyncssh.SSHKey
    ) -> bool:
        """Check a host key's fingerprint. Called when no known_hosts line matches the key."""
        is_known = key.get_fingerprint() in self._fingerprints
        self.refused = None if is_known else self.refused or key
        return is_known


async def log_in(
    server: Connection, within_s: float, host: str, port: int
) -> asyncssh.SSHClientConnection:
    """Open an authenticated SSH connection to one host.

    Raises:
        ConnectionError: the host key is unknown, or the host rejects the credentials.
        Exception: any other error if the host is unreachable.
    """
    host_keys = host_keys_of(server)
    key, password = await asyncio.to_thread(_credentials, server)  # decrypting a key is slow
    validator = _HostKeyValidator(host_keys.fingerprints)
    reason = ""
    # A host presents only one of its keys, and a fingerprint does not reveal the key type.
    for algorithms in _algorithm_lists(host_keys):
        try:
            return await asyncssh.connect(
                host,
                port,
                client_factory=lambda: validator,
                config=None,  # ignore this machine's own SSH configuration
                known_hosts=asyncssh.import_known_hosts("\n".join(host_keys.lines)),
                server_host_key_algs=algorithms,
                x509_trusted_certs=None,
                username=server.username,
                password=password,
                client_keys=key and [key],
                agent_path=None,
                gss_host=None,
                login_timeout=within_s,
                keepalive_interval=KEEPALIVE_INTERVAL_S,
            )
        except asyncssh.HostKeyNotVerifiable as error:
            reason = error.reason
        except (asyncssh.Error, OSError) as error:
            if validator.refused and isinstance(error, _NO_SUCH_KEY):
                break
            if isinstance(error, OSError):
                raise
            raise ConnectionError(error.reason) from None
    raise ConnectionError(
        _rejected_key_message(validator.refused, host_keys) if validator.refused else reason
    )


def _credentials(server: Connection) -> tuple[asyncssh.SSHKey | None, str | None]:
    """Return the private key and the login password for an SSH connection.

    If the password is the passphrase of the key, it is never sent to the host.
    """
    written = server.private_key.strip()  # pasted keys may have surrounding whitespace
    if not written:
        return None, server.password or None
    try:
        try:
            return asyncssh.import_private_key(written), server.password or None
        except asyncssh.KeyImportError:
            if not server.password:
                raise
            return asyncssh.import_private_key(written, server.password), None
    except ValueError as error:
        raise ConnectionError(f"cannot read the connection's private key: {error}") from None


def _algorithm_lists(host_keys: HostKeys) -> list[list[str]]:
    """Return the host key algorithms to offer in each successive connection attempt.

    The first list has all algorithms, starting with those for which a key is known.
    """
    written = " ".join(host_keys.lines)
    kinds = [
        _ALGORITHMS_BY_KEY_TYPE[name]
        for name in sorted(_ALGORITHMS_BY_KEY_TYPE, key=lambda name: name not in written)
    ]
    offers = [[name for kind in kinds[start:] for name in kind] for start in range(len(kinds))]
    if "@cert-authority" in written:
        offers[0] = [*(name + _CERTIFICATE_SUFFIX for name in offers[0]), *offers[0]]
    return offers if host_keys.fingerprints else offers[:1]


def _rejected_key_message(key: asyncssh.SSHKey, host_keys: HostKeys) -> str:
    """Return a message that explains why a host key was rejected and what to do."""
    text = key.export_public_key().decode().split()[1]
    if not host_keys.lines and not host_keys.fingerprints:
        reason = "is not trusted yet; if it is correct, add it to the connection's host_keys"
    elif any(text in line for line in host_keys.lines):
        reason = "the connection's host_keys list under a different host name"
    else:
        reason = (
            "is not among its host_keys: the host's keys changed, or this is a different machine"
        )
    return (
        f"the host presented the key {key.get_fingerprint()} ({key.get_algorithm()}), which "
        f"{reason}"
    )
