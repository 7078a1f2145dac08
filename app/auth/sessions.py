"""Stateless login sessions: encrypted tokens that any node can read and none must store."""

from __future__ import annotations

import hashlib
from collections.abc import Collection
from typing import Final, NamedTuple

import orjson

from app.node.keyring import Keyring, KeyringError
from engine.core.clock import SECOND_US, Clock
from engine.core.ids import Instant

SESSION_LIFETIME_US: Final = 12 * 3600 * SECOND_US
PREFIX: Final = "chs_"
_LABEL: Final = "session"


class Session(NamedTuple):
    """A login session: the user, its start and end, and groups from the identity provider.

    `proof` is a digest of the password hash at login, so changing the password ends the session.
    """

    user: str
    began_us: Instant
    ends_us: Instant
    groups: tuple[str, ...] = ()
    proof: str = ""

    @property
    def name(self) -> str:
        """The identifier under which the cluster records that this session was revoked."""
        return f"{_digest(self.user)}/{self.began_us}"


class Sessions:
    """Issues session tokens, and decodes the tokens that callers present."""

    def __init__(self, keyring: Keyring, clock: Clock):
        self.keyring = keyring
        self._clock = clock
        self._unread: list[str] = []

    async def begin(self, user: str, groups: Collection[str] = (), secret: str = "") -> str:
        """Start a session and return its token.

        Args:
            user: the name of the user.
            groups: the user's groups at the identity provider.
            secret: the user's encrypted password hash. The session ends when it changes.

        Raises:
            NotReady: the encryption key could not be distributed to enough nodes.
        """
        await self.keyring.ready()
        now = self._clock.now_us()
        session = Session(
            user, now, now + SESSION_LIFETIME_US, tuple(groups), password_proof(secret)
        )
        text = orjson.dumps(tuple(session)).decode()
        return PREFIX + self.keyring.seal(text, _LABEL, for_urls=True)

    def unread(self) -> list[str]:
        """Return and clear the last session token whose encryption key this node lacks.

        The task that maintains the keyring uses it to fetch the missing key.
        """
        tokens, self._unread = self._unread, []
        return tokens

    def read(self, text: str) -> Session | None:
        """Decode a session token, or return None if it is invalid or has expired."""
        if not text.startswith(PREFIX):
            return None
        sealed = text.removeprefix(PREFIX)
        if self.keyring.is_missing_key([sealed]):
            self._unread = [sealed]
            return None
        try:
            user, began, ends, groups, proof = orjson.loads(self.keyring.open_token(sealed, _LABEL))
        except KeyringError, ValueError:
            return None
        session = Session(user, began, ends, tuple(groups), proof)
        return session if self._clock.now_us() < ends else None


def all_sessions_key(user: str) -> str:
    """Return the wildcard identifier under which all of a user's sessions are revoked."""
    return f"{_digest(user)}/*"


def _digest(user: str) -> str:
    """Hash a user name for the Raft log, since the name may be erased before a session ends."""
    return hashlib.sha256(f"session of {user}".encode()).hexdigest()[:32]


def password_proof(secret: str) -> str:
    """Return the short digest of an encrypted password hash that a session carries."""
    return hashlib.sha256(secret.encode()).hexdigest()[:16] if secret else ""
