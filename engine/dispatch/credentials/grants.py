"""Exchanges credentials for bearer tokens: OAuth2 client credentials, Google and Azure.

These grants do not use the vendors' libraries, so that they work without extras and obey the egress
rules. The `cloud` package provides the node's own identity.
"""

from __future__ import annotations

import base64
import re
from collections.abc import Callable, Mapping
from typing import Any, Final, NamedTuple
from urllib.parse import quote_plus, urlencode, urlsplit

import msgspec

from engine.core.clock import SECOND_US
from engine.core.errors import ChronosError
from engine.core.ids import Instant
from engine.model.connection import Connection

DEFAULT_TOKEN_LIFETIME_S: Final = 300.0
"""How long a token is used if the server does not state its lifetime."""
ASSERTION_LIFETIME_S: Final = 3600
ERROR_CHARS_MAX: Final = 300
AZURE: Final = "https://login.microsoftonline.com"
GOOGLE_SCOPE: Final = "https://www.googleapis.com/auth/cloud-platform"
GOOGLE_APIS: Final = (".googleapis.com",)
"""Google hosts that need an access token. All others need an identity token."""
_JWT: Final = "urn:ietf:params:oauth:grant-type:jwt-bearer"
_JWT_ASSERTION: Final = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"
_FEDERATED_TOKEN: Final = re.compile(r"eyJ[\w-]+\.[\w-]+\.[\w-]+")
"""Matches a JSON Web Token, which no Azure client secret resembles."""
_CLIENT_AUTH_ERRORS: Final = ("invalid_client", "invalid_request", None)
"""OAuth2 errors that may mean the server expects client credentials in another format."""


class NoToken(ChronosError):
    """No access token could be obtained. The message gives the reason."""


class TokenRequest(NamedTuple):
    """An HTTP request for a token: a POST of `form`, or a GET if there is no form."""

    url: str
    form: Mapping[str, str] | None = None
    headers: Mapping[str, str] = {}


class Token(NamedTuple):
    """A bearer token and its lifetime in seconds."""

    text: str
    lasts_s: float


class MetadataEndpoints(NamedTuple):
    """URLs of the cloud metadata servers that give this node's identity. Empty disables one."""

    google: str = ""
    azure: str = ""


Send = Callable[[TokenRequest], tuple[int, bytes]]
"""A blocking function that sends a token request and returns the status and body."""


def fetch_token(
    server: Connection, metadata: MetadataEndpoints, send: Send, now_us: Instant
) -> Token:
    """Obtain a bearer token for a connection's credentials.

    Raises:
        NoToken: the request was rejected, or the credentials are invalid.
    """
    if server.auth == "google":
        return _google(server, metadata, send, now_us)
    if server.auth == "azure":
        return _azure(server, metadata, send)
    return _oauth2(server, send)


def _oauth2(server: Connection, send: Send) -> Token:
    form = {"grant_type": "client_credentials"} | _nonempty_fields(server, "scope", "audience")
    client = server.username, server.password
    # RFC 6749 puts both URL-encoded in a header, but many servers expect them raw or in the form.
    basic_calls = [
        TokenRequest(server.token_url, form, {"Authorization": f"Basic {_base64(text)}"})
        for text in dict.fromkeys([":".join(map(quote_plus, client)), ":".join(client)])
    ]
    secret = {"client_id": server.username, "client_secret": server.password}
    for call in (*basic_calls, TokenRequest(server.token_url, form | secret)):
        status, body = send(call)
        if status not in (400, 401) or json_object(body).get("error") not in _CLIENT_AUTH_ERRORS:
            break
    return _parse_token_response(server.token_url, status, body)


def _base64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def azure_scope(server: Connection) -> str:
    """Return the scope of a connection's Azure token."""
    return server.scope or f"{server.origin}/.default"


def _azure(server: Connection, metadata: MetadataEndpoints, send: Send) -> Token:
    scope = azure_scope(server)
    if server.password:
        url = server.token_url or f"{AZURE}/{server.tenant or 'common'}/oauth2/v2.0/token"
        proof = {"client_secret": server.password}
        if federated := _FEDERATED_TOKEN.fullmatch(server.password.strip()):
            proof = {"client_assertion_type": _JWT_ASSERTION, "client_assertion": federated[0]}
        form = {
            "grant_type": "client_credentials",
            "client_id": server.username,
            **proof,
            "scope": scope,
        }
        return _parse_token_response(url, *send(TokenRequest(url, form)))
    query = {"api-version": "2018-02-01", "resource": scope.removesuffix("/.default")}
    query |= {"client_id": server.username} if server.username else {}
    url = (
        f"{_require_metadata_endpoint(metadata.azure, 'azure')}"
        f"/metadata/identity/oauth2/token?{urlencode(query)}"
    )
    return _parse_token_response(url, *send(TokenRequest(url, headers={"Metadata": "true"})))


def google_token_claims(server: Connection) -> dict[str, str]:
    """Return the `scope` of a Google access token, or an identity token's `target_audience`."""
    host = urlsplit(server.url).hostname or ""
    scope = server.scope or (
        GOOGLE_SCOPE if not server.audience and host.endswith(GOOGLE_APIS) else ""
    )
    return {"scope": scope} if scope else {"target_audience": server.audience or server.origin}


def _google(server: Connection, metadata: MetadataEndpoints, send: Send, now_us: Instant) -> Token:
    token_claims = google_token_claims(server)
    if not server.password:
        return _google_metadata_token(
            server, _require_metadata_endpoint(metadata.google, "google"), token_claims, send
        )
    url, assertion = _assertion(server.password, token_claims, now_us // SECOND_US)
    return _parse_token_response(
        url, *send(TokenRequest(url, {"grant_type": _JWT, "assertion": assertion}))
    )


def _assertion(key_file: str, token_claims: Mapping[str, str], now_s: int) -> tuple[str, str]:
    """Return a Google service account's token URL and the signed JWT to present there."""
    import jwt

    if json_object(key_file.encode()).get("type") == "external_account":
        raise NoToken(
            "an external_account file cannot be a password, because it names files and programs "
            "on the node; set GOOGLE_APPLICATION_CREDENTIALS there and use the node's identity"
        )
    try:
        key = msgspec.json.decode(key_file)
        account, url = key["client_email"], key["token_uri"]
        claims = {
            "iss": account,
            "sub": account,
            "aud": url,
            "iat": now_s,
            "exp": now_s + ASSERTION_LIFETIME_S,
            **token_claims,
        }
        named = {"kid": key.get("private_key_id", "")}
        private_key = jwt.Key.load(key["private_key"], "RS256")
        return url, jwt.encode(claims, private_key, "RS256", headers=named)
    except (msgspec.DecodeError, KeyError, TypeError, ValueError, jwt.PyJWTError) as error:
        # Omit the error's message, which may quote the key.
        reason = "the connection's password is not a JSON key for a service account"
        raise NoToken(f"{reason} ({type(error).__name__})") from None


def _google_metadata_token(
    server: Connection, endpoint: str, token_claims: Mapping[str, str], send: Send
) -> Token:
    account = (
        f"{endpoint}/computeMetadata/v1/instance/service-accounts/{server.username or 'default'}"
    )
    headers = {"Metadata-Flavor": "Google"}
    if scope := token_claims.get("scope"):
        url = f"{account}/token?{urlencode({'scopes': ','.join(scope.split())})}"
        return _parse_token_response(url, *send(TokenRequest(url, headers=headers)))
    query = urlencode({"audience": token_claims["target_audience"], "format": "full"})
    url = f"{account}/identity?{query}"
    status, body = send(TokenRequest(url, headers=headers))
    if status != 200:
        return _parse_token_response(url, status, body)
    return Token(body.decode(errors="replace").strip(), DEFAULT_TOKEN_LIFETIME_S)


def _require_metadata_endpoint(endpoint: str, provider: str) -> str:
    if not endpoint:
        hint = f"set a password or node_identity, or configure dispatcher.http.{provider}_identity"
        raise NoToken(f"this node is not allowed to use its own cloud identity: {hint}")
    return endpoint.rstrip("/")


def _nonempty_fields(server: Connection, *fields: str) -> dict[str, str]:
    return {field: value for field in fields if (value := getattr(server, field))}


def json_object(body: bytes) -> dict[str, Any]:
    """Decode a JSON object, or return an empty dictionary if the body is not one."""
    try:
        document = msgspec.json.decode(body)
    except msgspec.DecodeError:
        return {}
    return document if isinstance(document, dict) else {}


def _parse_token_response(url: str, status: int, body: bytes) -> Token:
    """Extract the access token or identity token from a token server's response."""
    document = json_object(body)
    token = document.get("access_token") or document.get("id_token")
    if 200 <= status < 300 and isinstance(token, str) and token.isprintable():
        return Token(token, _seconds(document.get("expires_in")))
    detail = ": ".join(
        str(document[name]) for name in ("error", "error_description") if name in document
    )
    host = urlsplit(url).netloc.rpartition("@")[2]
    raise NoToken(
        f"{host} returned no token: HTTP {status}{detail and ': '}{detail[:ERROR_CHARS_MAX]}"
    )


def _seconds(value: Any) -> float:
    try:  # some servers send it as a string
        return max(0.0, float(value))
    except TypeError, ValueError:
        return DEFAULT_TOKEN_LIFETIME_S
