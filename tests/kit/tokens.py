"""An OAuth2 server built on Authlib, and a target that accepts only its tokens."""

from __future__ import annotations

import threading
import warnings
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import flask
import pytest
from werkzeug.serving import make_server

with warnings.catch_warnings():
    warnings.simplefilter("ignore")
    from authlib.integrations.flask_oauth2 import AuthorizationServer
    from authlib.oauth2.rfc6749 import ClientMixin, grants

ID, SECRET = "chronos", "s3cr3t/+ of a client"


class Client(ClientMixin):
    """An OAuth2 client that supports one authentication method."""

    def __init__(self, method: str):
        self._method = method

    def get_client_id(self) -> str:
        return ID

    def get_allowed_scope(self, scope: str) -> str:
        return scope or ""

    def check_client_secret(self, secret: str) -> bool:
        return secret == SECRET

    def check_endpoint_auth_method(self, method: str, _endpoint: str) -> bool:
        return method == self._method

    def check_grant_type(self, kind: str) -> bool:
        return kind == "client_credentials"


class ClientCredentials(grants.ClientCredentialsGrant):
    TOKEN_ENDPOINT_AUTH_METHODS = ("client_secret_basic", "client_secret_post")


class TokenServer:
    """Issues and records tokens. After `revoke`, the target rejects those issued so far."""

    def __init__(self, method: str, lasts_s: int):
        self.given: list[dict[str, Any]] = []
        self.seen: list[str] = []
        self._good: set[str] = set()
        app = flask.Flask("tokens")
        app.config["OAUTH2_TOKEN_EXPIRES_IN"] = {"client_credentials": lasts_s}
        oauth = AuthorizationServer(app, lambda _: Client(method), self._save)
        oauth.register_grant(ClientCredentials)
        app.add_url_rule("/token", "token", oauth.create_token_response, methods=["POST"])
        app.add_url_rule("/run", "run", self._run, methods=["POST"])
        self._server = make_server("127.0.0.1", 0, app, threaded=True)
        self.url = f"http://127.0.0.1:{self._server.server_port}"
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()

    def _save(self, token: dict[str, Any], _request: object) -> None:
        self.given.append(token)
        self._good.add(token["access_token"])

    def _run(self) -> tuple[str, int]:
        token = flask.request.headers.get("Authorization", "").removeprefix("Bearer ")
        self.seen.append(token)
        return ("ok", 200) if token in self._good else (f"unknown: {token}", 401)

    def revoke(self) -> None:
        self._good.clear()

    def stop(self) -> None:
        self._server.shutdown()
        self._server.server_close()


@contextmanager
def token_server(
    monkeypatch: pytest.MonkeyPatch, method: str = "client_secret_basic", lasts_s: int = 600
) -> Iterator[TokenServer]:
    """Run a token server whose clients authenticate with `method`."""
    monkeypatch.setenv("AUTHLIB_INSECURE_TRANSPORT", "1")
    server = TokenServer(method, lasts_s)
    try:
        yield server
    finally:
        server.stop()
