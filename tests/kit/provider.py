"""Identity providers on loopback: one with a login form, and one that signs tokens."""

from __future__ import annotations

import json
import threading
import time
import warnings
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

import httpx
import jwt
from cryptography.hazmat.primitives.asymmetric import ec

from app.config.load import load_config
from tests.kit.access import ADMIN
from tests.kit.served import ServedNode

PEOPLE = {
    "ann": {"preferred_username": "ann", "email": "ann@example.org", "groups": ["ops", "chess"]},
    "bob": {"preferred_username": "bob", "groups": []},
    "eve": {"preferred_username": "root", "groups": ["ops"]},
    "another-ann": {"preferred_username": "ann", "groups": []},
    "joiner": {"preferred_username": "joiner", "_claim_names": {"groups": "src1"}},
}


@contextmanager
def provider() -> Iterator[str]:
    """Yield the issuer URL of a provider that accepts any user without a password."""
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        import oidc_provider_mock
    people = [oidc_provider_mock.User(sub=name, claims=claims) for name, claims in PEOPLE.items()]
    with oidc_provider_mock.run_server_in_thread(user_claims=people) as server:
        yield f"http://localhost:{server.server_port}"


@contextmanager
def node_with_provider(data_dir: Path) -> Iterator[ServedNode]:
    """Yield a node with single sign-on, where the group `ops` has the operator role."""
    with provider() as issuer:
        oidc: dict[str, Any] = {
            "issuer": issuer,
            "client_id": "chronos",
            "client_secret": "known to both",
        }
        oidc["roles"] = {"operator": ["ops"]}
        auth = {"type": "api_key", "keys": [{"name": "root", "key": ADMIN}], "oidc": oidc}
        settings = {"cluster": {"data_dir": str(data_dir)}, "auth": auth}
        served = ServedNode(data_dir, load_config(None, settings))
        yield served
        served.stop()


def submit_login_form(address: str, user: str) -> str:
    """Submit the provider's login form and return the redirect URL."""
    response = httpx.post(address, data={"sub": user}, trust_env=False)
    assert response.status_code == 302, response.text
    return response.headers["location"]


class Signer:
    """A token issuer with key rotation, which signs any claims."""

    def __init__(self) -> None:
        self.asked = 0
        self.is_up = True
        self.names_keys = True
        self.rotate()
        signer = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                signer.asked += 1
                body = json.dumps(signer.documents().get(self.path)).encode()
                self.send_response(200 if signer.is_up else 503)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_: object) -> None:
                pass

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()

    def rotate(self) -> None:
        self.key = ec.generate_private_key(ec.SECP256R1())
        self.name = f"key-{id(self.key)}"

    def documents(self) -> dict[str, object]:
        key = jwt.algorithms.ECAlgorithm.to_jwk(self.key.public_key(), as_dict=True)
        named = {"kid": self.name} if self.names_keys else {}
        return {
            "/.well-known/openid-configuration": {
                "issuer": self.url,
                "jwks_uri": f"{self.url}/keys",
                "authorization_endpoint": f"{self.url}/authorize",
                "token_endpoint": f"{self.url}/token",
            },
            "/keys": {"keys": [key | named]},
        }

    def token(
        self,
        *,
        key: ec.EllipticCurvePrivateKey | None = None,
        header: dict[str, str] | None = None,
        **said: object,
    ):
        """Return a token that is valid for one minute. `said` overrides the default claims."""
        now = int(time.time())
        claims = {"iss": self.url, "aud": "chronos", "sub": "ann", "iat": now, "exp": now + 60}
        claims |= said
        claims = {name: value for name, value in claims.items() if value is not None}
        named = {"kid": self.name} if self.names_keys else {}
        return jwt.encode(
            claims, jwt.Key.load(key or self.key, "ES256"), "ES256", headers=named | (header or {})
        )

    def stop(self) -> None:
        self.server.shutdown()
        self.server.server_close()


def login_query(challenge: str, return_to: str = "") -> str:
    """Return the query string of a login request."""
    return urlencode({"challenge": challenge, "return_to": return_to})
