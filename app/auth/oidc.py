"""OpenID Connect support: single sign-on for users, and bearer tokens for clients."""

from __future__ import annotations

import hashlib
from typing import Final
from urllib.parse import urlsplit

from app.auth.jwks import Issuer
from app.auth.oidc_login import Login, pkce_challenge
from app.auth.oidc_tokens import Principal, TokenVerifier
from app.auth.sealed import SealedTokens
from app.config.auth import OidcSettings
from app.node.keyring import Keyring
from engine.core.clock import SECOND_US, Clock
from engine.core.ids import Instant

CODE_US: Final = 60 * SECOND_US
_LABEL: Final = "login code"


class OpenId:
    """Entry point for OpenID Connect logins and bearer token verification.

    The identity provider is not contacted until a user logs in or a token is presented.

    Attributes:
        login: the login flow, or None if single sign-on is not configured.
        tokens: verifies the bearer tokens of clients.
    """

    def __init__(self, settings: OidcSettings, keyring: Keyring, clock: Clock):
        urls = filter(None, (settings.issuer, *(trusted.issuer for trusted in settings.issuers)))
        issuers = {url: Issuer(url, clock) for url in urls}
        self._sealed = SealedTokens(keyring, clock)
        self._clock = clock
        self._redeemed: dict[str, Instant] = {}
        self.title = settings.title or (urlsplit(settings.issuer).hostname or "")
        self.tokens = TokenVerifier(settings, issuers)
        self.login: Login | None = None
        if settings.issuer:
            self.login = Login(settings, issuers[settings.issuer], self._sealed)

    async def code_for(self, name: str, groups: tuple[str, ...], challenge: str) -> str:
        """Return a one-time login code that the PKCE verifier's holder can exchange for a session.

        The code is valid for one minute.

        Raises:
            NotReady: the encryption key could not be distributed to enough nodes.
        """
        return await self._sealed.write(_LABEL, [name, groups, challenge], CODE_US)

    def redeem_code(self, code: str, verifier: str) -> Principal | None:
        """Redeem a login code, returning None if it has expired or the verifier is wrong.

        Another node would accept the same code again, but only from the client that already
        received the session.
        """
        content = self._sealed.read(_LABEL, code)
        if content is None or content[2] != pkce_challenge(verifier):
            return None
        now, digest = self._clock.now_us(), hashlib.sha256(code.encode()).hexdigest()
        self._redeemed = {used: ends for used, ends in self._redeemed.items() if ends > now}
        if digest in self._redeemed:
            return None
        self._redeemed[digest] = now + CODE_US
        return Principal(str(content[0]), tuple(content[1]))
