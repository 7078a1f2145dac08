"""OpenSSH's server, and a program there that says by a pipe who has run it."""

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
    """See the module."""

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
        known = (self.server.folder / "host_ecdsa.pub").read_text()
        url = f"ssh://127.0.0.1:{self.server.port}"
        server = Connection(url, "ann", SECRET, private_key=key, host_keys=known)
        return self._job("", url="", connection="it"), server

    def tried(self) -> list[tuple[dict[str, Any], str]]:
        shown, other = self.server.fingerprint(), "SHA256:" + "A" * 43
        unknown = f"presented the key {shown} (ssh-ed25519), which is not trusted yet"
        return [
            (self._job("", url=self.url(key="")), unknown),
            (self._job("", url=self.url(key=other)), "not among its host_keys"),
            (self._job("", url=self.url(key=self.server.fingerprint("ecdsa"))), ""),
            (self._job("", url=self.url("bob")), ""),
            (self._job("", url=self.url("eve")), "Permission denied for user eve"),
            (self._job("; exit 3", success_codes=[3]), ""),
            (self._job("; kill -9 $$"), "exit status 137, as after SIGKILL"),
            (self._job("", directory="/nowhere"), "exit status 126"),
        ]

    def url(self, user: str = "ann", port: int = 0, key: str | None = None) -> str:
        """The host's address for somebody who knows its key."""
        known = self.server.fingerprint() if key is None else key
        place = f"{user}:${{secret:a}}@127.0.0.1:{port or self.server.port}"
        return f"ssh://{place}?fingerprint={known}" if known else f"ssh://{place}"

    def key(self, passphrase: str = "") -> str:
        """A key by which `ann` may log in."""
        file = self.server.folder / "id"
        file.unlink(missing_ok=True)
        made = ["ssh-keygen", "-q", "-t", "ed25519", "-N", passphrase, "-f", file]
        subprocess.run(made, check=True)
        allowed = (self.server.folder / "id.pub").read_text()
        (self.server.folder / "authorized_keys").write_text(allowed)
        return file.read_text()

    def _job(self, more: str, **options: Any) -> dict[str, Any]:
        command = {"url": self.url(), "run": f"{self._program}{more}", **options}
        return {"webhook": None, "dispatch": {"type": "ssh", "ssh": command}}


@contextmanager
def target(folder: Path) -> Iterator[SshTarget]:
    made = SshTarget(folder)
    try:
        yield made
    finally:
        made.close()
