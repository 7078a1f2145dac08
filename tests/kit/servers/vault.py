"""HashiCorp Vault, in memory and unsealed.

`python -m tests.kit.servers.vault` gets it from conda-forge into a cache of this machine.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

import httpx

from tests.kit.cluster import free_ports, wait_for
from tests.kit.servers import Server, conda

VERSION = "1.21.4"
ROOT = "canary-root-token"


def program() -> str:
    """Its path, once it is here."""
    return conda.program("vault", f"vault={VERSION}")


class VaultServer(Server):
    """A server whose root token is `ROOT`."""

    def __init__(self, folder: Path):
        (port,) = free_ports(1)
        place = [f"-dev-listen-address=127.0.0.1:{port}", f"-dev-root-token-id={ROOT}"]
        command = [program(), "server", "-dev", "-dev-no-store-token", *place]
        super().__init__(command, port, folder)

    def start(self) -> VaultServer:
        super().start()
        wait_for(lambda: self.ask("GET", "secret/config", fails=True).is_success)
        return self

    def ask(self, method: str, path: str, *, fails: bool = False, **body: Any) -> httpx.Response:
        """Its answer to whoever may do everything."""
        url = f"http://127.0.0.1:{self.port}/v1/{path}"
        answer = httpx.request(method, url, json=body or None, headers={"X-Vault-Token": ROOT})
        assert fails or answer.is_success, f"{method} {path}: {answer.text}"
        return answer


if __name__ == "__main__":
    program()
