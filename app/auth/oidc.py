"""The identity provider: how people log in by it, and which programs it lets in."""

from __future__ import annotations

import hashlib
from typing import Final
from urllib.parse import urlsplit

from app.auth.jwks import Issuer
from app.auth.oidc_login import Login, digest_of
from app.auth.oidc_tokens import Principal, Tokens
from app.auth.sealed import Sealed
from app.config import OidcSettings
from app.keyring import Keyring
from engine.core.clock import SECOND_US, Clock
from engine.core.ids import Instant

CODE_US: Final = 60 * SECOND_US
_LABEL: Final = "login code"


class OpenId:
    """See the module; asks nobody before somebody logs in or shows a token.

    Attributes:
        login: None where people do not log in this way.
        tokens: reads what programs show.
    """

    def __init__(self, settings: OidcSettings, keyring: Keyring, clock: Clock):
        urls = filter(None, (settings.issuer, *(one.issuer for one in settings.issuers)))
        issuers = {url: Issuer(url, clock) for url in urls}
        self._sealed = Sealed(keyring, clock)
        self._clock = clock
        self._taken: dict[str, Instant] = {}
        self.title = settings.title or (urlsplit(settings.issuer).hostname or "")
        self.tokens = Tokens(settings, issuers)
        self.login: Login | None = None
        if settings.issuer:
            self.login = Login(settings, issuers[settings.issuer], self._sealed)

    async def code_for(self, name: str, groups: tuple[str, ...], challenge: str) -> str:
        """What whoever set a challenge gets a session for, once and within a minute.

        Raises:
            NotReady: too few nodes could be given the key.
        """
        return await self._sealed.write(_LABEL, [name, groups, challenge], CODE_US)

    def person_of(self, code: str, verifier: str) -> Principal | None:
        """Whom a code stands for; None where it is over, or the challenge was another's.

        Another node would take it again, but only from who has had the session already.
        """
        found = self._sealed.read(_LABEL, code)
        if found is None or found[2] != digest_of(verifier):
            return None
        now, digest = self._clock.now_us(), hashlib.sha256(code.encode()).hexdigest()
        self._taken = {one: ends for one, ends in self._taken.items() if ends > now}
        if digest in self._taken:
            return None
        self._taken[digest] = now + CODE_US
        return Principal(str(found[0]), tuple(found[1]))
