"""The audit: what was refused or read beside the log, its signed heads, and whom it forgets."""

from __future__ import annotations

from typing import Final

from engine.core.ids import Instant
from engine.core.value import Value
from engine.proof.head import AuditHead
from engine.state.messages import Command, Event

CONTRADICTION: Final = "contradiction"
"""The finding that a node's hash tree does not extend the latest signed head."""
PSEUDONYM: Final = "<erased>"
"""Stands for the pseudonym in a `RedactedCopy`, which is made before the pseudonym is known."""


class RedactedCopy(Value, frozen=True, kw_only=True):
    """The contents of a blanked record without the person; `detail` and `changes` are JSON."""

    namespace: str
    target: str
    detail: str
    changes: str
    salt: str


class Attempt(Value, frozen=True, kw_only=True):
    """What somebody was refused, or a node read, so many times from `first_us` to `last_us`.

    `code` says why it was refused, empty where it was not; `permission` what was missing.
    """

    action: str
    first_us: Instant
    last_us: Instant
    actor: str = ""
    address: str = ""
    target: str = ""
    namespace: str = ""
    code: str = ""
    permission: str = ""
    times: int = 1
    salt: str = ""


class NoteAttempts(Command, frozen=True, kw_only=True):
    """Note in the audit what is no command: refused calls, and secrets that were used."""

    LEVEL = 3
    FEATURE = "the audit of refusals"
    IS_AUTOMATIC = True

    attempts: tuple[Attempt, ...]


class SignAudit(Command, frozen=True, kw_only=True):
    """The leader of `epoch` has signed the audit as it is."""

    LEVEL = 3
    FEATURE = "signed heads of the audit"
    IS_AUTOMATIC = True

    epoch: int
    head: AuditHead


class AuditCheck(Value, frozen=True, kw_only=True):
    """The result of a node's latest check of its own audit log.

    `root` is that of its first `size` records. `problem` says why the log does not verify, and
    `findings` identify what is wrong. `alarm` is the first problem since the last resolution, and
    `accepted` are the findings that this resolution covered.
    """

    node: str
    size: int = 0
    root: str = ""
    problem: str = ""
    findings: tuple[str, ...] = ()
    alarm: str = ""
    accepted: tuple[str, ...] = ()


class ReportAuditCheck(Command, frozen=True, kw_only=True):
    """A node reports the result of checking its audit log."""

    LEVEL = 4
    FEATURE = "cluster-wide audit alarms"
    IS_AUTOMATIC = True

    check: AuditCheck


class ResolveAuditAlarm(Command, frozen=True, kw_only=True):
    """Close all audit alarms; `restart_signing` also gives up the signatures made so far.

    `accepted` has the fields of each `Blank` that is attributed to an earlier release's erasure.
    """

    LEVEL = 4
    FEATURE = "resolving an audit alarm"
    NEEDS = "admin:audit"

    reason: str
    restart_signing: bool = False
    accepted: tuple[tuple[str, str, str], ...] = ()


class ErasePerson(Command, frozen=True, kw_only=True):
    """Erase the name and addresses of a person who is no longer a user.

    From level 4 on, it changes only the audit records that it lists: it removes the actor from
    the records of the pseudonyms in `people`, and the contents from the ids in `records`. It
    adds `copies` of those contents, which were made when `previous` was the latest pseudonym.
    """

    LEVEL = 3
    FEATURE = "erasing a person's data"
    NEEDS = "admin:users"

    name: str
    people: tuple[str, ...] = ()
    records: tuple[str, ...] = ()
    copies: tuple[RedactedCopy, ...] = ()
    previous: str = ""

    def needed(self) -> tuple[int, str]:
        """As in `Command`."""
        return 4 if self.people or self.records else self.LEVEL, self.FEATURE


class AttemptsNoted(Event, frozen=True, kw_only=True):
    """These were noted; `people` has what stands for the actor of each."""

    attempts: tuple[Attempt, ...]
    people: tuple[str, ...]


class AuditSigned(Event, frozen=True, kw_only=True):
    """The audit log has a new signed head. With a `salt`, the proof covers its record's actor."""

    index: int
    head: AuditHead
    salt: str = ""


class AuditChecked(Event, frozen=True, kw_only=True):
    """A node has checked its audit log."""

    check: AuditCheck


class AuditAlarmResolved(Event, frozen=True, kw_only=True):
    """An administrator has resolved the alarms of these `checks`."""

    checks: tuple[AuditCheck, ...]
    reason: str
    restart_signing: bool
    accepted: tuple[tuple[str, str, str], ...] = ()


class PersonErased(Event, frozen=True, kw_only=True):
    """The pseudonym `person` replaces a name. Below level 4, `people` is None."""

    LISTS_JOBS = True

    name: str
    person: str
    at: Instant
    people: tuple[str, ...] | None = None
    records: tuple[str, ...] = ()
    copies: tuple[RedactedCopy, ...] = ()
