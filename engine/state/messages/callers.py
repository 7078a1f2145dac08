"""Callers: when their keys were used, which sessions they ended, and their identities."""

from __future__ import annotations

from collections.abc import Iterable

from engine.core.ids import Instant
from engine.guard.need import Known, Need
from engine.model.kinds.user import Identity
from engine.state.messages import Command, Event


class NoteUses(Command, frozen=True, kw_only=True):
    """Keys were used: when last, by the key of each in the cluster's resources."""

    LEVEL = 3
    FEATURE = "keys of the cluster"
    IS_AUTOMATIC = True

    used: dict[str, Instant]


class EndSession(Command, frozen=True, kw_only=True):
    """Let nobody in by a session any more, which would last until `ends_us`.

    It has a digest of the person before a `/`, and behind it when it began, or `*` for all of them
    that would last no longer.
    """

    LEVEL = 3
    FEATURE = "sessions"

    session: str
    ends_us: Instant

    def needs(self, known: Known) -> Iterable[Need]:
        """As in `Command`: whoever has it may end it."""
        return ()


class UsesNoted(Event, frozen=True, kw_only=True):
    """Keys were used last at these times."""

    used: dict[str, Instant]


class SessionEnded(Event, frozen=True, kw_only=True):
    """A session lets nobody in any more."""

    session: str
    ends_us: Instant


class RecordIdentity(Command, frozen=True, kw_only=True):
    """Store a caller's single sign-on binding and groups, if `previous` is still what is stored."""

    LEVEL = 4
    FEATURE = "single sign-on bindings"
    IS_AUTOMATIC = True

    name: str
    identity: Identity
    previous: Identity | None = None


class IdentityRecorded(Event, frozen=True, kw_only=True):
    """A caller was bound, or presented different groups."""

    name: str
    identity: Identity
