"""HTTP mocks of Azure Key Vault, Kubernetes secrets and Google's token endpoints.

The first cannot be run locally, and the others are too large. The mocks follow the API references
and are as strict: they reveal nothing without a valid token.
"""

from __future__ import annotations

import json
import threading
from base64 import b64encode
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qs, urlsplit

import jwt
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa

CLIENT, SECRET = "chronos", "canary-client-secret"
RESOURCE = "https://vault.azure.net"
ACCOUNT = "chronos@project.iam.gserviceaccount.com"


class Clouds:
    """The mock server. `secrets` maps paths to objects, and `expire` revokes all tokens."""

    def __init__(self) -> None:
        self.secrets: dict[str, dict[str, str]] = {}
        self.tokens: set[str] = set()
        self.asked: list[str] = []
        self.answers = threading.Event()
        """Requests for secrets block while this event is not set."""
        self.answers.set()
        self._given = 0
        self._key = rsa.generate_private_key(65537, 2048)
        clouds = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_GET(self) -> None:
                clouds.asked.append(self.path)
                clouds.answers.wait()
                token = self.headers.get("Authorization", "").removeprefix("Bearer ")
                self.say(*clouds.read(urlsplit(self.path), token in clouds.tokens))

            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"])).decode()
                self.say(*clouds.log_in(self.path, body))

            def say(self, status: int, body: dict[str, Any], headers: Any = ()) -> None:
                data = json.dumps(body).encode()
                self.send_response(status)
                for name, value in (dict(headers) | {"Content-Length": str(len(data))}).items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(data)

            def log_message(self, *_: object) -> None:
                pass

        self._server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self._server.daemon_threads = True
        self.port = self._server.server_port
        self.url = f"http://127.0.0.1:{self.port}"
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()

    def stop(self) -> None:
        self._server.shutdown()
        self._server.server_close()

    def expire(self) -> None:
        self.tokens.clear()

    def token(self) -> str:
        """Issue a new access token."""
        self._given += 1
        token = f"canary-token-{self._given}"
        self.tokens.add(token)
        return token

    def service_account(self) -> str:
        """Issue the service account token of a Kubernetes pod."""
        identity = {"namespace": "default", "serviceaccount": {"name": "chronos", "uid": "u1"}}
        claims = {"sub": "system:serviceaccount:default:chronos", "kubernetes.io": identity}
        token = jwt.encode(claims, jwt.Key.load(self._key, "RS256"), "RS256")
        self.tokens.add(token)
        return token

    def identity(self, audience: str) -> str:
        """Issue a Google identity token for an audience."""
        return jwt.encode(
            {"aud": audience, "email": ACCOUNT}, jwt.Key.load(self._key, "RS256"), "RS256"
        )

    def calls(self, token: str, audience: str) -> bool:
        """Return whether a Google service with the URL `audience` would accept a token."""
        try:
            claims = jwt.decode(
                token, jwt.Key.load(self._key.public_key(), "RS256"), ["RS256"], audience=audience
            )
        except jwt.InvalidTokenError:
            return False
        return bool(claims["email"] == ACCOUNT)

    def account(self, *, is_known: bool = True) -> str:
        """Return a Google service account's JSON key, which is forged unless `is_known`."""
        form = (serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8)
        private_key = self._key if is_known else rsa.generate_private_key(65537, 2048)
        key = private_key.private_bytes(*form, serialization.NoEncryption()).decode()
        return json.dumps(
            {"client_email": ACCOUNT, "token_uri": f"{self.url}/token", "private_key": key}
        )

    def log_in(self, path: str, body: str) -> tuple[int, dict[str, Any]]:
        if path.endswith("/tokenreviews"):  # Vault checks who owns a token
            token = json.loads(body)["spec"]["token"]
            user = {"username": "system:serviceaccount:default:chronos", "uid": "u1"}
            status = {"authenticated": token in self.tokens, "user": user}
            return 201, {"kind": "TokenReview", "status": status}
        form = {name: values[0] for name, values in parse_qs(body).items()}
        if path == "/token":
            try:
                options: dict[str, Any] = {"algorithms": ["RS256"], "audience": f"{self.url}/token"}
                claims = jwt.decode(
                    form["assertion"], jwt.Key.load(self._key.public_key(), "RS256"), **options
                )
                good = claims["iss"] == ACCOUNT
                if good and (audience := claims.get("target_audience")):
                    return 200, {"id_token": self.identity(audience)}
            except jwt.InvalidSignatureError:
                good = False
        elif path != "/tenant/oauth2/v2.0/token":
            return 404, {}
        else:
            expected = CLIENT, SECRET, f"{RESOURCE}/.default"
            good = expected == tuple(form[name] for name in ("client_id", "client_secret", "scope"))
        if not good:
            return 401, {"error": "invalid_client", "error_description": "the secret is wrong"}
        return 200, {"token_type": "Bearer", "expires_in": 3599, "access_token": self.token()}

    def read(self, url: Any, is_known: bool) -> tuple[Any, ...]:
        kind, *rest = url.path.strip("/").split("/")
        if kind == "secrets":
            return self._azure("/".join(rest), url.query, is_known)
        if not is_known:
            return 401, {"kind": "Status", "message": "Unauthorized", "code": 401}
        if kind == "version":
            return 200, {"major": "1"}
        _, _, namespace, _, name = rest
        if namespace == "closed":
            return 403, {"kind": "Status", "message": f'secrets "{name}" is forbidden'}
        secret = self.secrets.get(f"{namespace}/{name}")
        if secret is None:
            return 404, {"kind": "Status", "message": f'secrets "{name}" not found', "code": 404}
        data = {key: b64encode(value.encode()).decode() for key, value in secret.items()}
        return 200, {"kind": "Secret", "type": "Opaque", "data": data}

    def _azure(self, name: str, query: str, is_known: bool) -> tuple[Any, ...]:
        assert "api-version=7.4" in query
        if not is_known:
            challenge = f'Bearer authorization="{self.url}/tenant", resource="{RESOURCE}"'
            return 401, {"error": {"code": "Unauthorized"}}, {"WWW-Authenticate": challenge}
        if not name:
            return 200, {"value": [], "nextLink": None}
        if name not in self.secrets:
            message = f"A secret with (name/id) {name} was not found in this key vault."
            return 404, {"error": {"code": "SecretNotFound", "message": message}}
        secret_id = f"{RESOURCE}/secrets/{name}/1"
        return 200, {"value": json.dumps(self.secrets[name]), "id": secret_id, "attributes": {}}
