"""Test target for SSH: an OpenSSH server and a program that writes its run ID to a pipe."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from engine.model.connection import Connection
from tests.contract.targets import SECRET
from tests.contract.targets.command import CommandTarget
from tests.kit.cluster import free_ports
from tests.kit.servers.sshd import sshd


class SshTarget(CommandTarget):
    def __init__(self, folder: Path):
        self.server = sshd(folder / "host", SECRET)
        super().__init__(folder)
        self.own = {}

    def revive(self) -> None:
        super().revive()
        self.server.start()

    def kill(self) -> None:
        self.server.stop()

    def close(self) -> None:
        self.server.stop()
        super().close()

    def absent(self) -> dict[str, Any]:
        return self._job("", url=self.url(port=free_ports(1)[0]))

    def connected(self) -> tuple[dict[str, Any], Connection]:
        key = self.key(SECRET)
        host_key = (self.server.folder / "host_ecdsa.pub").read_text()
        url = f"ssh://127.0.0.1:{self.server.port}"
        server = Connection(url, "ann", SECRET, private_key=key, host_keys=host_key)
        return self._job("", url="", connection="it"), server

    def tried(self) -> list[tuple[dict[str, Any], str]]:
        fingerprint, wrong = self.server.fingerprint(), "SHA256:" + "A" * 43
        unknown = f"presented the key {fingerprint} (ssh-ed25519), which is not trusted yet"
        return [
            (self._job("", url=self.url(key="")), unknown),
            (self._job("", url=self.url(key=wrong)), "not among its host_keys"),
            (self._job("", url=self.url(key=self.server.fingerprint("ecdsa"))), ""),
            (self._job("", url=self.url("bob")), ""),
            (self._job("", url=self.url("eve")), "Permission denied for user eve"),
            (self._job("; exit 3", success_codes=[3]), ""),
            (self._job("; kill -9 $$"), "exit status 137, as after SIGKILL"),
            (self._job("", directory="/nowhere"), "exit status 126"),
        ]

    def url(self, user: str = "ann", port: int = 0, key: str | None = None) -> str:
        """Return the server's URL, by default with the fingerprint of its host key."""
        fingerprint = self.server.fingerprint() if key is None else key
        address = f"{user}:${{secret:a}}@127.0.0.1:{port or self.server.port}"
        return f"ssh://{address}?fingerprint={fingerprint}" if fingerprint else f"ssh://{address}"

    def key(self, passphrase: str = "") -> str:
        """Generate and authorize a private key for `ann`, and return it."""
        file = self.server.folder / "id"
        file.unlink(missing_ok=True)
        keygen = ["ssh-keygen", "-q", "-t", "ed25519", "-N", passphrase, "-f", file]
        subprocess.run(keygen, check=True)
        allowed = (self.server.folder / "id.pub").read_text()
        (self.server.folder / "authorized_keys").write_text(allowed)
        return file.read_text()

    def _job(self, more: str, **options: Any) -> dict[str, Any]:
        command = {"url": self.url(), "run": f"{self._program}{more}", **options}
        return {"webhook": None, "dispatch": {"type": "ssh", "ssh": command}}


@contextmanager
def target(folder: Path) -> Iterator[SshTarget]:
    instance = SshTarget(folder)
    try:
        yield instance
    finally:
        instance.close()
