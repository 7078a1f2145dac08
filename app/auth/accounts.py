"""People who log in by a password that the cluster keeps as a sealed hash."""

from __future__ import annotations

from typing import Final

from app.auth.attempts import Attempts, Paused
from app.auth.callers import Callers
from app.auth.passwords import Passwords
from app.keyring import Keyring, Locked
from engine.core.clock import Clock
from engine.core.errors import NotReady
from engine.guard.directory import PASSWORD

_LABEL: Final = "user//{}.password"


class Accounts:
    """See the module."""

    def __init__(self, callers: Callers, keyring: Keyring, clock: Clock):
        self._callers = callers
        self._keyring = keyring
        self._attempts = Attempts(clock)
        self._passwords = Passwords()

    async def log_in(self, user: str, password: str, address: str) -> str | None:
        """The text of a new session; None for a wrong name or password.

        Raises:
            Paused: too many were wrong before, or log in now.
            NotReady: the keys that open and seal are not here yet.
        """
        if not await self.is_right(user, password, address):
            return None
        return await self._callers.sessions.begin(user, secret=self._callers.password_of(user))

    async def is_right(self, user: str, password: str, address: str) -> bool:
        """Whether somebody who may log in has this password.

        Raises:
            Paused, NotReady: as in `log_in`.
        """
        if seconds := self._attempts.begin(user, address):
            raise Paused("too many wrong passwords", seconds)
        known = self._callers.directory.users.get(user)
        sealed = self._callers.password_of(user) if known and known.enabled else ""
        try:
            kept = self._keyring.open(sealed, _LABEL.format(user)) if sealed else ""
        except Locked as error:
            raise NotReady(str(error)) from None
        is_right = await self._passwords.fits(password, kept)
        if is_right:
            self._attempts.succeeded(user, address)
        return is_right

    async def kept(self, user: str, password: str) -> dict[str, str]:
        """What is kept of a new password.

        Raises:
            Paused: too many log in at once.
            NotReady: too few nodes could be given the key that seals it.
        """
        hashed = await self._passwords.hashed(password)
        await self._keyring.ready()
        return {PASSWORD: self._keyring.seal(hashed, _LABEL.format(user))}
