"""Commands and events about callers: API key usage, ended sessions and SSO identities."""

from __future__ import annotations

from collections.abc import Iterable

from engine.core.ids import Instant
from engine.guard.need import Need, StateLookup
from engine.model.kinds.user import Identity
from engine.state.messages import Command, Event


class NoteUses(Command, frozen=True, kw_only=True):
    """Record when API keys were last used. `used` is keyed by each API key's resource key."""

    LEVEL = 3
    IS_AUTOMATIC = True

    used: dict[str, Instant]


class EndSession(Command, frozen=True, kw_only=True):
    """Revoke a login session that would otherwise last until `ends_us`.

    `session` is a digest of the user, a `/` and the session's start time. A `*` instead of the
    start time revokes all of the user's sessions that expire no later than `ends_us`.
    """

    LEVEL = 3

    session: str
    ends_us: Instant

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Require no permission, because anyone who holds a session may end it."""
        return ()


class UsesNoted(Event, frozen=True, kw_only=True):
    """The last-used times of API keys were recorded."""

    used: dict[str, Instant]


class SessionEnded(Event, frozen=True, kw_only=True):
    """A login session was revoked and can no longer be used."""

    session: str
    ends_us: Instant


class RecordIdentity(Command, frozen=True, kw_only=True):
    """Store a caller's single sign-on binding and groups, if `previous` is still current."""

    LEVEL = 4
    IS_AUTOMATIC = True

    name: str
    identity: Identity
    previous: Identity | None = None


class IdentityRecorded(Event, frozen=True, kw_only=True):
    """A caller was linked to a single sign-on identity, or its SSO groups changed."""

    name: str
    identity: Identity
