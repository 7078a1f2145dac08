"""An unsealed, in-memory HashiCorp Vault server.

`python -m tests.kit.servers.vault` installs it from conda-forge into a local cache.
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
    """Return the path of the Vault binary, installing it if necessary."""
    return conda.program("vault", f"vault={VERSION}")


class VaultServer(Server):
    """A server whose root token is `ROOT`."""

    def __init__(self, folder: Path):
        (port,) = free_ports(1)
        options = [f"-dev-listen-address=127.0.0.1:{port}", f"-dev-root-token-id={ROOT}"]
        command = [program(), "server", "-dev", "-dev-no-store-token", *options]
        super().__init__(command, port, folder)

    def start(self) -> VaultServer:
        super().start()
        wait_for(lambda: self.ask("GET", "secret/config", fails=True).is_success)
        return self

    def ask(self, method: str, path: str, /, *, fails: bool = False, **body: Any) -> httpx.Response:
        """Send a request with the root token and return the response."""
        url = f"http://127.0.0.1:{self.port}/v1/{path}"
        response = httpx.request(method, url, json=body or None, headers={"X-Vault-Token": ROOT})
        assert fails or response.is_success, f"{method} {path}: {response.text}"
        return response


if __name__ == "__main__":
    program()
