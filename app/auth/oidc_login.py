"""People log in at the identity provider: the code flow with PKCE.

What is under way lies sealed in the browser's cookie, so that any node can end what another began,
and nobody can end it in another browser.
"""

from __future__ import annotations

import base64
import hashlib
import hmac
import secrets
from collections.abc import Mapping
from typing import Final, NamedTuple
from urllib.parse import quote_plus, urlencode

import httpx
import structlog

from app.auth.jwks import Away, Issuer, Json, Untrusted, fetch_json
from app.auth.oidc_tokens import Principal, groups_in, person_of
from app.auth.sealed import Sealed
from app.config import OidcSettings
from engine.core.clock import SECOND_US
from engine.core.errors import ChronosError

log = structlog.get_logger(__name__)

LENGTH_US: Final = 600 * SECOND_US
"""So long a person may take."""
COOKIE: Final = "chronos_login_"
"""Begins the name of each login's cookie, as there may be several at once."""
_LABEL: Final = "login"
_BASIC: Final = "client_secret_basic"


class Failed(ChronosError):
    """Nobody was logged in; `code` is one of `WHY`, `return_to` where that was to be said."""

    def __init__(self, code: str, return_to: str = "", reason: str = ""):
        self.code, self.return_to = code, return_to
        super().__init__(reason or code)


class Asker(NamedTuple):
    """Who wants the session: `challenge` is the digest of what only it knows.

    Without `return_to`, the person takes the code there.
    """

    challenge: str
    return_to: str


class Begun(NamedTuple):
    """Where the person goes, and the cookie that must come back."""

    url: str
    cookie: str
    value: str


class Login:
    """See the module.

    Args:
        settings: of the provider.
        issuer: the provider.
        sealed: writes the cookie.
    """

    def __init__(self, settings: OidcSettings, issuer: Issuer, sealed: Sealed):
        self._settings = settings
        self._issuer = issuer
        self._sealed = sealed

    async def begin(self, asker: Asker, callback: str) -> Begun:
        """Send a person to the provider, which sends them back to `callback`.

        Raises:
            Failed: the provider does not answer.
            NotReady: too few nodes could be given the key of the cookie.
        """
        try:
            endpoints = (await self._issuer.described()).endpoints
        except Away:
            raise Failed("away", asker.return_to) from None
        state, nonce, verifier = (secrets.token_urlsafe(32) for _ in range(3))
        query = {
            "response_type": "code",
            "client_id": self._settings.client_id,
            "redirect_uri": callback,
            "scope": " ".join(self._settings.scopes),
            "state": state,
            "nonce": nonce,
            "code_challenge": digest_of(verifier),
            "code_challenge_method": "S256",
        }
        address = str(endpoints["authorization_endpoint"])
        url = f"{address}{'&' if '?' in address else '?'}{urlencode(query)}"
        content = [state, nonce, verifier, callback, *asker]
        value = await self._sealed.write(_LABEL, content, LENGTH_US)
        return Begun(url, COOKIE + state[:8], value)

    async def end(
        self, said: Mapping[str, str], cookies: Mapping[str, str]
    ) -> tuple[Principal, Asker]:
        """Who came back, and who wants to know.

        Args:
            said: the query of the callback.
            cookies: of the browser.

        Raises:
            Failed: nobody was logged in.
        """
        state = said.get("state", "")
        content = self._sealed.read(_LABEL, cookies.get(COOKIE + state[:8], ""))
        if content is None or not hmac.compare_digest(str(content[0]), state):
            raise Failed("stale")
        _, nonce, verifier, callback, *who = map(str, content)
        asker = Asker(*who)
        try:
            endpoints = (await self._issuer.described()).endpoints
            self._check_sender(said, endpoints)
            if "code" not in said:
                raise Failed("refused", asker.return_to, said.get("error", "")[:100])
            tokens = await self._exchange(endpoints, said["code"], verifier, callback)
            return await self._person(endpoints, tokens, nonce), asker
        except Away as error:
            raise Failed("away", asker.return_to, str(error)) from None
        except Untrusted as error:
            raise Failed("untrusted", asker.return_to, str(error)) from None

    def _check_sender(self, said: Mapping[str, str], endpoints: Json) -> None:
        """Another provider's answer must not be taken for this one's (RFC 9207)."""
        must = endpoints.get("authorization_response_iss_parameter_supported") is True
        if said.get("iss", "" if must else self._issuer.url) != self._issuer.url:
            raise Untrusted("the answer is of another identity provider")

    async def _exchange(self, endpoints: Json, code: str, verifier: str, callback: str) -> Json:
        """The tokens for a code, which is good once."""
        own = self._settings
        form = {
            "grant_type": "authorization_code",
            "code": code,
            "redirect_uri": callback,
            "code_verifier": verifier,
        }
        auth = None
        if own.client_secret and _BASIC in endpoints.get(
            "token_endpoint_auth_methods_supported", [_BASIC]
        ):
            auth = quote_plus(own.client_id), quote_plus(own.client_secret)
        else:
            form["client_id"] = own.client_id
            if own.client_secret:
                form["client_secret"] = own.client_secret
        return await _asked("POST", str(endpoints["token_endpoint"]), data=form, auth=auth)

    async def _person(self, endpoints: Json, tokens: Json, nonce: str) -> Principal:
        """Whom the ID token names, with what the provider tells of them besides."""
        own = self._settings
        token = str(tokens.get("id_token"))
        skew_s = own.clock_skew_us / SECOND_US
        claims = await self._issuer.claims(token, [own.client_id], skew_s)
        if not hmac.compare_digest(str(claims.get("nonce")), nonce):
            raise Untrusted("the ID token is of another login")
        is_shared = isinstance(claims["aud"], list) and len(claims["aud"]) > 1
        if claims.get("azp", None if is_shared else own.client_id) != own.client_id:
            raise Untrusted("the ID token was made for another program")
        wanted = own.name_claim or "preferred_username"
        is_whole = wanted in claims and groups_in(claims, own.groups_claim)
        if not is_whole and "userinfo_endpoint" in endpoints and "access_token" in tokens:
            headers = {"Authorization": f"Bearer {tokens['access_token']}"}
            more = await _asked("GET", str(endpoints["userinfo_endpoint"]), headers=headers)
            if more.get("sub") != claims["sub"]:
                raise Untrusted("the provider speaks of somebody else than its ID token")
            claims = {**more, **claims}
        return person_of(claims, own)


def digest_of(verifier: str) -> str:
    """The S256 challenge of a verifier (RFC 7636).

    >>> digest_of("dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk")
    'E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM'
    """
    digest = hashlib.sha256(verifier.encode()).digest()
    return base64.urlsafe_b64encode(digest).rstrip(b"=").decode()


async def _asked(method: str, url: str, **how: object) -> Json:
    """What the provider answers.

    Raises:
        Untrusted: it refuses, or answers something else.
        Away: it does not answer.
    """
    try:
        return await fetch_json(method, url, **how)
    except httpx.HTTPStatusError as error:
        said = error.response.text[:300]
        raise Untrusted(f"{url} answers {error.response.status_code}: {said}") from None
    except httpx.HTTPError as error:
        raise Away(f"{url} does not answer: {error}") from None
    except ValueError as error:
        raise Untrusted(str(error)) from None
