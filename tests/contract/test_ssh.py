"""SSH host key verification against a real OpenSSH server and its certificates."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from engine.dispatch.protocols.ssh.login import log_in
from engine.model.connection import Connection
from tests.kit.servers.sshd import Sshd, sshd

pytestmark = pytest.mark.external

PASSWORD = "s3cret"
OTHER = "SHA256:" + "A" * 43


@pytest.fixture(scope="module")
def host(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Sshd]:
    """A server whose host key is signed by a certificate authority."""
    folder = tmp_path_factory.mktemp("ssh") / "host"
    server = sshd(folder, PASSWORD, f"HostCertificate {folder}/host_ed25519-cert.pub")
    authority, key = folder / "authority", folder / "host_ed25519.pub"
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", authority], check=True)
    signed = ["ssh-keygen", "-q", "-s", authority, "-I", "host", "-h", "-n", "127.0.0.1", key]
    subprocess.run(signed, check=True)
    server.start()
    yield server
    server.stop()


def keys_of(folder: Path) -> dict[str, str]:
    names = ("host_ed25519", "host_ecdsa", "authority")
    return {name: (folder / f"{name}.pub").read_text().strip() for name in names}


@pytest.mark.parametrize(
    ("host_keys", "reason"),
    [
        ("{host_ed25519}", ""),
        ("127.0.0.1 {host_ecdsa}", ""),
        ("@cert-authority 127.0.0.* {authority}", ""),
        ("@cert-authority * {host_ecdsa}", "CA key is not trusted"),
        ("{authority}", "not among its host_keys"),
        ("db9 {host_ed25519}", "under a different host name"),
        ("@revoked * {host_ed25519}\n" + OTHER, "not among its host_keys"),
        ("", "is not trusted yet"),
    ],
)
async def test_host_keys_are_verified_like_known_hosts_entries(
    host: Sshd, host_keys: str, reason: str
) -> None:
    address = "127.0.0.1", host.port
    known_hosts = host_keys.format(**keys_of(host.folder))
    server = Connection(f"ssh://{address[0]}:{address[1]}", "ann", PASSWORD, host_keys=known_hosts)
    if reason:
        with pytest.raises(ConnectionError, match=reason):
            await log_in(server, 10, *address)
    else:
        connection = await log_in(server, 10, *address)
        connection.close()
        await connection.wait_closed()
