"""The commands and events of the replicated state machine.

A command is a request, named in the imperative. Commands are stored in the Raft log and versioned
by `Entry`. An event is a fact that follows from a command, named in the past tense. Every node
computes the events itself, and they only leave the node as rows of its history. All instants are in
microseconds, UTC.

There is one module per subject, with a matching module of state machine rules. Each command and
event declares what other packages need to know about it.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from dataclasses import field as dataclass_field
from operator import attrgetter
from typing import Any, ClassVar, Final

from engine.core.ids import Instant
from engine.core.registry import import_all
from engine.core.value import Record, Value
from engine.guard.escalation import GrantedAccess
from engine.guard.need import Need, StateLookup, needs_on_job
from engine.model.jobs.job import Document
from engine.state.event_documents import EventContext
from engine.state.replicas import ReplicationUpdate


class Command(Record, frozen=True, kw_only=True):
    """Base class of all commands that can be written to the Raft log."""

    ABOUT: ClassVar[str] = ""
    """The name of the field that identifies the command's subject in the audit log."""
    LEVEL: ClassVar[int] = 0
    """The log format level that all nodes must support before the command is proposed."""
    FEATURE: ClassVar[str] = ""
    """What a refusal calls the command's feature, if its level is above `OLDEST_LEVEL`."""
    IS_AUTOMATIC: ClassVar[bool] = False
    """Whether only the cluster itself proposes the command. Such commands are not audited."""
    IS_TIMED: ClassVar[bool] = False
    """Whether the command contains due times. It is refused if they came from a wrong clock."""
    MOVES_JOBS: ClassVar[bool] = False
    """Whether the command changes when jobs are due.

    After a clock correction, such a command waits until all jobs have been rescheduled.
    """
    NEEDS: ClassVar[str] = ""
    """The permission that a user needs for the command. If empty, only the cluster proposes it."""
    JOB: ClassVar[str] = ""
    """The name of the field that holds the job in whose namespace the permission is needed.

    If empty, the permission is needed for the whole cluster.
    """

    @property
    def audit_subject(self) -> str:
        """The name or id of the command's subject, for the audit log."""
        return str(attrgetter(self.ABOUT)(self)) if self.ABOUT else ""

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Return the permissions that the caller needs to propose this command."""
        if self.JOB:
            return needs_on_job(self.NEEDS, known.job(attrgetter(self.JOB)(self)))
        return [Need(self.NEEDS)]

    def granted_access(self, known: StateLookup) -> Iterable[GrantedAccess]:
        """Return the access that this command grants to others, which the caller must have too."""
        return ()

    def required_level(self) -> tuple[int, str]:
        """Return the log format level that this command needs and the feature that needs it.

        All live nodes support a command whose level is `OLDEST_LEVEL` or lower.
        """
        return self.LEVEL, self.FEATURE


class Event(Record, frozen=True, kw_only=True):
    """Base class of all events, which are the facts that result from commands."""

    KINDS: ClassVar[tuple[str, ...]] = ()
    """The kinds by which event stream clients select this event. If empty, they never see it."""
    LISTS_JOBS: ClassVar[bool] = False
    """Whether the event changes the job listing."""
    RESCHEDULES: ClassVar[bool] = False
    """Whether the event may invalidate fire times that were planned before it."""

    def to_document(self, reading: EventContext) -> Document:
        """Return the document that event stream clients receive. Required if `KINDS` is set."""
        raise NotImplementedError


@dataclass(frozen=True, slots=True, kw_only=True)
class Accepted:
    """The result of a command that took effect.

    `value` is its outcome, such as an id or version.
    """

    value: Any = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Rejected:
    """The result of a command that changed nothing. `code` is one of the API's error codes.

    Every node hashes `code`, `message` and `field` into its audit tree. They are therefore a stored
    format: if one were reworded, nodes of two releases would compute different trees from the same
    log. Only `hint` may change freely.
    """

    code: str
    message: str
    field: str = ""
    hint: str = ""


Result = Accepted | Rejected


class Origin(Value, frozen=True, kw_only=True):
    """Audit metadata that accompanies a user's command.

    Attributes:
        address: the network address that the request came from.
        namespace: the namespace that the command concerns, if there is exactly one.
        salt: a random value, so that an audit proof reveals nothing about erased data.
        notes: for a command replicated from another region, how other regions know what it writes.
    """

    address: str = ""
    namespace: str = ""
    salt: str = ""
    notes: ReplicationUpdate | None = None


NO_ORIGIN: Final = Origin()


@dataclass(frozen=True, slots=True, kw_only=True)
class Committed:
    """An applied log entry, as every subscriber on every node receives it, in log order."""

    index: int
    at: Instant
    actor: str
    kind: str
    target: str
    events: tuple[Event, ...]
    result: Result
    repeated: bool = False
    """Whether the entry repeats an earlier request, and therefore changed nothing."""
    origin: Origin = NO_ORIGIN
    person: str = ""
    """The actor's pseudonym in the audit log. Empty if the entry has no salt."""
    watched: tuple[str, ...] = ()
    """Additional event types that the history records because a subscription wants them."""
    records_work: bool = dataclass_field(default=True, compare=False)
    """False while nodes of earlier releases write history rows without typed outcomes."""
    hides_passwords: bool = dataclass_field(default=True, compare=False)
    """False while nodes of earlier releases write commands into audit records as they are."""
    event_types: frozenset[type[Event]] = dataclass_field(init=False, repr=False, compare=False)
    """The types of `events`, so that a subscriber can skip an entry without reading each event."""

    def __post_init__(self) -> None:
        object.__setattr__(self, "event_types", frozenset(map(type, self.events)))


import_all(__name__, __path__)
COMMANDS: Final = {command_type.__name__: command_type for command_type in Command.__subclasses__()}
EVENTS: Final = {event_type.__name__: event_type for event_type in Event.__subclasses__()}
