"""A mock of the clouds' metadata and token servers, which is also a target that echoes logins."""

from __future__ import annotations

import json
import ssl
import threading
import time
from base64 import urlsafe_b64encode
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, NamedTuple


class Received(NamedTuple):
    path: str
    headers: dict[str, str]
    body: str


class MockCloud(ThreadingHTTPServer):
    """Issues numbered credentials: `token-of-node-1`, `session-of-node-2` and so on."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.received: list[Received] = []
        self.issued = 0
        self.lifetime_s = 3600
        self.target_status = 200

    def requests_to(self, part: str) -> list[Received]:
        return [request for request in self.received if part in request.path]

    def respond(self, request: Received) -> tuple[int, Any]:
        path = request.path.partition("?")[0]
        if path.startswith("/target/secrets/") and "authorization" not in request.headers:
            return 401, {}  # as Azure Key Vault does
        if path.startswith("/target"):
            return self.target_status, self._target_response(request)
        if path == "/latest/api/token":
            return 200, "imds-session"
        if path.endswith("/security-credentials/"):
            return 200, "node-role"
        if path == "/" and "metadata-flavor" in request.headers:
            return 200, ""
        if path.endswith("/project-id"):
            return 200, "shop"
        if path.endswith("/service-accounts/default/"):
            return 200, {"email": "node@shop.test", "scopes": []}
        self.issued += 1
        expires_s = int(time.time()) + self.lifetime_s
        expiry = datetime.fromtimestamp(expires_s, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
        if path.startswith("/sts"):
            return 200, _role_response(request.body, self.issued, expiry)
        if path in ("/container", "/latest/meta-data/iam/security-credentials/node-role"):
            keys = {"AccessKeyId": "ASIANODE", "SecretAccessKey": "secret-of-node"}
            return 200, keys | {"Token": f"session-of-node-{self.issued}", "Expiration": expiry}
        if path.endswith(":generateIdToken"):
            return 200, {"token": web_token(exp=expires_s)}
        if path.endswith("/identity"):
            return 200, web_token(exp=expires_s)
        if path.endswith("/token"):
            return 200, {
                "access_token": f"token-of-node-{self.issued}",
                "token_type": "Bearer",
                "expires_in": self.lifetime_s,
                "expires_on": str(expires_s),
            }
        return 404, {}

    @staticmethod
    def _target_response(request: Received) -> dict[str, Any]:
        names = ("authorization", "x-amz-security-token")
        echo = " ".join(request.headers.get(name, "") for name in names)
        return {"message": echo, "value": "hunter2", "payload": {"data": "aHVudGVyMg=="}}


def web_token(**claims: Any) -> str:
    """Return a JSON Web Token whose signature is not valid."""
    parts = (json.dumps({"alg": "RS256"}), json.dumps(claims), "signature")
    return ".".join(urlsafe_b64encode(part.encode()).decode().rstrip("=") for part in parts)


def _role_response(form: str, number: int, expiry: str) -> str:
    action = "AssumeRoleWithWebIdentity" if "WebIdentity" in form else "AssumeRole"
    return (
        f"<{action}Response><{action}Result><Credentials><AccessKeyId>ASIAROLE</AccessKeyId>"
        f"<SecretAccessKey>secret-of-role</SecretAccessKey><Expiration>{expiry}</Expiration>"
        f"<SessionToken>session-of-role-{number}</SessionToken></Credentials>"
        f"</{action}Result></{action}Response>"
    )


class _Handler(BaseHTTPRequestHandler):
    server: MockCloud

    def do_GET(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        headers = {name.lower(): ", ".join(self.headers.get_all(name, [])) for name in self.headers}
        self.server.received.append(request := Received(self.path, headers, body))
        status, document = self.server.respond(request)
        is_text = isinstance(document, str)
        content = (document if is_text else json.dumps(document)).encode()
        self.send_response(status)
        self.send_header("Content-Type", "text/plain" if is_text else "application/json")
        self.send_header("Content-Length", str(len(content)))
        self.send_header("Metadata-Flavor", "Google")
        if status == 401:
            challenge = f'Bearer authorization="{self.server.url}/shop", resource="api://vault"'
            self.send_header("WWW-Authenticate", challenge)
        self.end_headers()
        self.wfile.write(content)

    do_POST = do_PUT = do_GET  # noqa: N815  # named by the base class

    def log_message(self, *_: object) -> None:
        pass


@contextmanager
def mock_cloud(certificate: tuple[Path, Path] | None = None) -> Iterator[MockCloud]:
    with MockCloud() as server:
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*certificate)
            server.socket = context.wrap_socket(server.socket, server_side=True)
            server.url = server.url.replace("http", "https")
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()
