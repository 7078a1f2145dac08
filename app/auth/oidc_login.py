"""Single sign-on login using the OpenID Connect authorization code flow with PKCE.

The state of a login in progress is stored in an encrypted browser cookie. Any node can therefore
complete a login that another node started, and no other browser can complete it.
"""

from __future__ import annotations

import base64
import hashlib
import hmac
import secrets
from collections.abc import Mapping
from typing import Final, NamedTuple
from urllib.parse import quote_plus, urlencode

from app.auth.jwks import Issuer, IssuerUnavailable, Json, Untrusted, fetch_json
from app.auth.oidc_tokens import Principal, groups_in, person_of
from app.auth.sealed import SealedTokens
from app.config.auth import OidcSettings
from engine.core.clock import SECOND_US
from engine.core.errors import ChronosError
from engine.core.lazy_imports import httpx

LOGIN_TIMEOUT_US: Final = 600 * SECOND_US
"""Time that a user has to complete a single sign-on login."""
COOKIE: Final = "chronos_login_"
"""Name prefix of login cookies. Each login has its own, as several may run at once."""
_LABEL: Final = "login"
_BASIC: Final = "client_secret_basic"


class LoginFailed(ChronosError):
    """Raised when a single sign-on login fails.

    `code` is a key of `WHY`, and `return_to` is the URL to which the failure should be reported.
    """

    def __init__(self, code: str, return_to: str = "", reason: str = ""):
        self.code, self.return_to = code, return_to
        super().__init__(reason or code)


class LoginClient(NamedTuple):
    """The client that requested a login. `challenge` is the hash of its secret verifier.

    If `return_to` is empty, the user copies the login code to the client by hand.
    """

    challenge: str
    return_to: str


class LoginRedirect(NamedTuple):
    """The identity provider URL to redirect a user to, and the login cookie to set."""

    url: str
    cookie: str
    value: str


class Login:
    """Runs the OpenID Connect authorization code flow against one identity provider.

    Args:
        settings: the identity provider's configuration.
        issuer: the identity provider.
        sealed: encrypts and decrypts the login cookie.
    """

    def __init__(self, settings: OidcSettings, issuer: Issuer, sealed: SealedTokens):
        self._settings = settings
        self._issuer = issuer
        self._sealed = sealed

    async def begin(self, asker: LoginClient, callback: str) -> LoginRedirect:
        """Start a login at the identity provider, which redirects back to `callback`.

        Raises:
            LoginFailed: the identity provider is unreachable.
            NotReady: the cookie's encryption key could not be distributed to enough nodes.
        """
        try:
            endpoints = (await self._issuer.fetch_metadata()).endpoints
        except IssuerUnavailable:
            raise LoginFailed("away", asker.return_to) from None
        state, nonce, verifier = (secrets.token_urlsafe(32) for _ in range(3))
        query = {
            "response_type": "code",
            "client_id": self._settings.client_id,
            "redirect_uri": callback,
            "scope": " ".join(self._settings.scopes),
            "state": state,
            "nonce": nonce,
            "code_challenge": pkce_challenge(verifier),
            "code_challenge_method": "S256",
        }
        address = str(endpoints["authorization_endpoint"])
        url = f"{address}{'&' if '?' in address else '?'}{urlencode(query)}"
        content = [state, nonce, verifier, callback, *asker]
        value = await self._sealed.write(_LABEL, content, LOGIN_TIMEOUT_US)
        return LoginRedirect(url, COOKIE + state[:8], value)

    async def end(
        self, query: Mapping[str, str], cookies: Mapping[str, str]
    ) -> tuple[Principal, LoginClient]:
        """Complete a login, returning the user and the client that requested it.

        Args:
            query: the query parameters of the callback.
            cookies: the browser's cookies.

        Raises:
            LoginFailed: the login did not succeed.
        """
        state = query.get("state", "")
        content = self._sealed.read(_LABEL, cookies.get(COOKIE + state[:8], ""))
        if content is None or not hmac.compare_digest(str(content[0]), state):
            raise LoginFailed("stale")
        _, nonce, verifier, callback, *client_fields = map(str, content)
        client = LoginClient(*client_fields)
        try:
            endpoints = (await self._issuer.fetch_metadata()).endpoints
            self._check_sender(query, endpoints)
            if "code" not in query:
                raise LoginFailed("refused", client.return_to, query.get("error", "")[:100])
            tokens = await self._exchange(endpoints, query["code"], verifier, callback)
            return await self._person(endpoints, tokens, nonce), client
        except IssuerUnavailable as error:
            raise LoginFailed("away", client.return_to, str(error)) from None
        except Untrusted as error:
            raise LoginFailed("untrusted", client.return_to, str(error)) from None

    def _check_sender(self, query: Mapping[str, str], endpoints: Json) -> None:
        """Reject a login response that comes from a different identity provider (RFC 9207)."""
        must = endpoints.get("authorization_response_iss_parameter_supported") is True
        if query.get("iss", "" if must else self._issuer.url) != self._issuer.url:
            raise Untrusted(
                "the login response does not come from the configured identity provider"
            )

    async def _exchange(self, endpoints: Json, code: str, verifier: str, callback: str) -> Json:
        """Exchange a one-time authorization code for tokens."""
        settings = self._settings
        form = {
            "grant_type": "authorization_code",
            "code": code,
            "redirect_uri": callback,
            "code_verifier": verifier,
        }
        auth = None
        if settings.client_secret and _BASIC in endpoints.get(
            "token_endpoint_auth_methods_supported", [_BASIC]
        ):
            auth = quote_plus(settings.client_id), quote_plus(settings.client_secret)
        else:
            form["client_id"] = settings.client_id
            if settings.client_secret:
                form["client_secret"] = settings.client_secret
        return await _call_provider("POST", str(endpoints["token_endpoint"]), data=form, auth=auth)

    async def _person(self, endpoints: Json, tokens: Json, nonce: str) -> Principal:
        """Verify the ID token and return its user, adding claims from the userinfo endpoint."""
        settings = self._settings
        token = str(tokens.get("id_token"))
        skew_s = settings.clock_skew_us / SECOND_US
        claims = await self._issuer.claims(token, [settings.client_id], skew_s)
        if not hmac.compare_digest(str(claims.get("nonce")), nonce):
            raise Untrusted("the ID token belongs to a different login")
        is_shared = isinstance(claims["aud"], list) and len(claims["aud"]) > 1
        if claims.get("azp", None if is_shared else settings.client_id) != settings.client_id:
            raise Untrusted("the ID token was issued to a different client")
        name_claim = settings.name_claim or "preferred_username"
        is_whole = name_claim in claims and groups_in(claims, settings.groups_claim)
        if not is_whole and "userinfo_endpoint" in endpoints and "access_token" in tokens:
            headers = {"Authorization": f"Bearer {tokens['access_token']}"}
            userinfo = await _call_provider(
                "GET", str(endpoints["userinfo_endpoint"]), headers=headers
            )
            if userinfo.get("sub") != claims["sub"]:
                raise Untrusted(
                    "the userinfo response describes a different user than the ID token"
                )
            claims = {**userinfo, **claims}
        return person_of(claims, settings)


def pkce_challenge(verifier: str) -> str:
    """Return the S256 challenge for a PKCE verifier (RFC 7636).

    >>> pkce_challenge("dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk")
    'E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM'
    """
    digest = hashlib.sha256(verifier.encode()).digest()
    return base64.urlsafe_b64encode(digest).rstrip(b"=").decode()


async def _call_provider(method: str, url: str, **how: object) -> Json:
    """Send a request to the identity provider and return its JSON response.

    Raises:
        Untrusted: the provider returned an error or an invalid response.
        IssuerUnavailable: the provider is unreachable.
    """
    try:
        return await fetch_json(method, url, **how)
    except httpx.HTTPStatusError as error:
        body = error.response.text[:300]
        raise Untrusted(f"{url} returned {error.response.status_code}: {body}") from None
    except httpx.HTTPError as error:
        raise IssuerUnavailable(f"{url} is unreachable: {error}") from None
    except ValueError as error:
        raise Untrusted(str(error)) from None
