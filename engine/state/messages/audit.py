"""Commands and events of the audit log: refusals, secret use, signed heads and redaction."""

from __future__ import annotations

from typing import Final

from msgspec import field

from engine.core.ids import Instant
from engine.core.value import Value
from engine.model.runs.redaction import ErasureScope, Redaction
from engine.proof.head import AuditHead
from engine.state.messages import Command, Event

CONTRADICTION: Final = "contradiction"
"""The audit finding that a node's hash tree does not extend the latest signed head."""
PSEUDONYM: Final = "<erased>"
"""Placeholder for the pseudonym in a `RedactedCopy`, which is made before that is known."""


class RedactedCopy(Value, frozen=True, kw_only=True):
    """A copy of an erased audit record without the person's data.

    `detail` and `changes` are JSON.
    """

    namespace: str
    target: str
    detail: str
    changes: str
    salt: str


class Attempt(Value, frozen=True, kw_only=True):
    """A refused request, or a node's read of a secret, as recorded in the audit log.

    It occurred `times` times from `first_us` to `last_us`. `code` is the reason for the refusal, or
    empty if it was not refused. `permission` is the permission that was missing.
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
    """Record audited actions that are not commands: refused requests and uses of secrets."""

    LEVEL = 3
    IS_AUTOMATIC = True

    attempts: tuple[Attempt, ...]


class SignAudit(Command, frozen=True, kw_only=True):
    """Record the leader's signature of the current audit log head, made in `epoch`."""

    LEVEL = 3
    IS_AUTOMATIC = True

    epoch: int
    head: AuditHead


class AuditCheck(Value, frozen=True, kw_only=True):
    """The result of a node's latest check of its own audit log.

    `root` is the root hash of the log's first `size` records. `problem` says why the log does not
    verify, and `findings` identify what is wrong. `alarm` is the first problem since an alarm was
    last resolved, and `accepted` are the findings which that resolution covered.
    """

    node: str
    size: int = 0
    root: str = ""
    problem: str = ""
    findings: tuple[str, ...] = ()
    alarm: str = ""
    accepted: tuple[str, ...] = ()


class ReportAuditCheck(Command, frozen=True, kw_only=True):
    """Report the result of a node's check of its own audit log."""

    LEVEL = 4
    IS_AUTOMATIC = True

    check: AuditCheck


class ResolveAuditAlarm(Command, frozen=True, kw_only=True):
    """Close all audit alarms. `restart_signing` also discards the signatures made so far.

    `accepted` has the fields of each `Blank` that is attributed to an earlier release's erasure.
    """

    LEVEL = 4
    NEEDS = "admin:audit"

    reason: str
    restart_signing: bool = False
    accepted: tuple[tuple[str, str, str], ...] = ()


class ErasePerson(Command, frozen=True, kw_only=True):
    """Erase the name and addresses of a person who is no longer a user.

    From log format level 4 on, only the listed audit records change. The actor is removed from the
    records of the pseudonyms in `people`, and the contents are removed from the records whose ids
    are in `records`. The command adds `copies` of those contents, which were made when `previous`
    was the latest pseudonym.

    With a `scope`, which needs level 7, it leaves the output of runs to `RedactRuns`.
    """

    LEVEL = 3
    NEEDS = "admin:users"

    name: str
    people: tuple[str, ...] = ()
    records: tuple[str, ...] = ()
    copies: tuple[RedactedCopy, ...] = ()
    previous: str = ""
    scope: ErasureScope | None = None


class RedactRuns(Command, frozen=True, kw_only=True):
    """Replace a secret or an erased name in the output of finished runs.

    `quotations` are the changes to the state itself; see `engine/state/quoted_output.py`.
    """

    LEVEL = 7
    NEEDS = "admin:users"

    redaction: Redaction
    quotations: dict[str, dict[str, str]] = field(default_factory=dict)

    @property
    def audit_subject(self) -> str:
        return next(iter(self.redaction.runs)) if len(self.redaction.runs) == 1 else ""


class FinishPasswordRedaction(Command, frozen=True, kw_only=True):
    """Record that the runs of earlier releases no longer show the passwords of their commands."""

    LEVEL = 8
    FEATURE = "redacting earlier runs"
    IS_AUTOMATIC = True


class AttemptsNoted(Event, frozen=True, kw_only=True):
    """Refusals or secret uses were audited. `people` has the pseudonym of each one's actor."""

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
    """A person's name was replaced by the pseudonym `person`.

    Below log format level 4, `people` is None. With a `scope`, the output of runs is unchanged.
    """

    LISTS_JOBS = True

    name: str
    person: str
    at: Instant
    people: tuple[str, ...] | None = None
    records: tuple[str, ...] = ()
    copies: tuple[RedactedCopy, ...] = ()
    scope: ErasureScope | None = None


class RunsRedacted(Event, frozen=True, kw_only=True):
    """A redaction was recorded, which each node now applies to its history and logs."""

    redaction: Redaction
    quotations: dict[str, dict[str, str]]


class PasswordRedactionFinished(Event, frozen=True, kw_only=True):
    """The runs of earlier releases no longer show the passwords of their commands."""
