"""By which of its keys a host is known, with OpenSSH's own server and certificates."""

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
    """A server whose key an authority has signed."""
    folder = tmp_path_factory.mktemp("ssh") / "host"
    made = sshd(folder, PASSWORD, f"HostCertificate {folder}/host_ed25519-cert.pub")
    authority, key = folder / "authority", folder / "host_ed25519.pub"
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", authority], check=True)
    signed = ["ssh-keygen", "-q", "-s", authority, "-I", "host", "-h", "-n", "127.0.0.1", key]
    subprocess.run(signed, check=True)
    made.start()
    yield made
    made.stop()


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
async def test_a_host_is_known_by_what_stands_in_known_hosts(
    host: Sshd, host_keys: str, reason: str
) -> None:
    place = "127.0.0.1", host.port
    known = host_keys.format(**keys_of(host.folder))
    server = Connection(f"ssh://{place[0]}:{place[1]}", "ann", PASSWORD, host_keys=known)
    if reason:
        with pytest.raises(ConnectionError, match=reason):
            await log_in(server, 10, *place)
    else:
        connection = await log_in(server, 10, *place)
        connection.close()
        await connection.wait_closed()
