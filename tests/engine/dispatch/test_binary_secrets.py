"""A vault secret that is not UTF-8 text is rejected instead of being sent altered."""

from __future__ import annotations

import json
import threading
from base64 import b64encode
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from engine.core.clock import SystemClock
from engine.core.errors import ChronosError
from engine.dispatch.secrets.substitution import await_secrets
from engine.dispatch.vaults.vaults import Vaults
from engine.model.credentials.vault import Vault, VaultAccess

BINARY, TEXT = b64encode(b"\xff\xfekey").decode(), b64encode("käy".encode()).decode()


class Handler(BaseHTTPRequestHandler):
    """Responds to POST as AWS Secrets Manager, and to GET as Kubernetes."""

    def do_POST(self) -> None:
        name = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["SecretId"]
        self.respond({"SecretBinary": BINARY if name == "binary" else TEXT})

    def do_GET(self) -> None:
        self.respond({"data": {"binary": BINARY, "text": TEXT}})

    def respond(self, body: object) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def log_message(self, *_: object) -> None:
        pass


@pytest.fixture(scope="module")
def vaults() -> Iterator[Vaults]:
    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}"

        def vault(name: str) -> Vault:
            return Vault(name, VaultAccess(name, url, username="a", password="b", region="r"))

        opened = Vaults(vault, str, SystemClock())
        yield opened
        opened.close()
        server.shutdown()


@pytest.mark.parametrize("name", ["aws/{}#", "kubernetes/default/db#{}"])
async def test_only_text_is_accepted(vaults: Vaults, name: str) -> None:
    assert (await await_secrets(lambda: vaults.open(name.format("text")))).value == "käy"
    with pytest.raises(ChronosError, match="is not UTF-8 text"):
        await await_secrets(lambda: vaults.open(name.format("binary")))
