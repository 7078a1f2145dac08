"""This node's copy of the state: applies the log, notifies subscribers and handles snapshots.

`apply`, `snapshot` and `restore` all run in the tick thread (`snapshot` in its forked child), so
they need no lock against each other. `lock` keeps readers in other threads from seeing a
half-applied entry.

A snapshot holds the state, plus the events that this node's history had not yet stored durably. A
restart therefore never leaves a gap between the snapshot and the history.
"""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from hashlib import blake2b
from itertools import chain

import msgspec

from engine.core.containment import report_item_failure
from engine.core.errors import Incompatible
from engine.core.ids import Instant
from engine.raft.tail import Line, Tail
from engine.state.entry import decode
from engine.state.machine import apply
from engine.state.messages import (
    EVENTS,
    NO_ORIGIN,
    Accepted,
    Committed,
    Origin,
    Rejected,
    Result,
)
from engine.state.messages.audit import PersonErased
from engine.state.messages.callers import IdentityRecorded
from engine.state.messages.encryption import ResourceReencrypted
from engine.state.messages.owners import OwnershipChanged, OwnershipTransferred
from engine.state.messages.resources import ResourceDeleted, ResourceSaved
from engine.state.snapshot import decode_state, encode_state
from engine.state.state import State
from engine.state.view import View

FORMAT = 2
Sink = Callable[[Committed], None]


class _Fact(msgspec.Struct, array_like=True):
    kind: str
    body: msgspec.Raw


class _Pending(msgspec.Struct, array_like=True):
    index: int
    at: Instant
    actor: str
    kind: str
    target: str
    accepted: Accepted | None
    rejected: Rejected | None
    facts: list[_Fact]
    repeated: bool = False
    origin: Origin = NO_ORIGIN
    person: str = ""
    hides_passwords: bool = False


class _Snapshot(msgspec.Struct):
    """The first line of a snapshot. In format 1 it is the only line, and contains the state."""

    format: int
    through: int
    pending: list[_Pending]
    state: msgspec.Raw | msgspec.UnsetType = msgspec.UNSET


_encoder = msgspec.json.Encoder()
_snapshots = msgspec.json.Decoder(_Snapshot)


class Replica:
    """The state machine that one node's Raft log drives.

    Args:
        watermark: returns the last index that this node's history has stored durably. Called in the
            tick thread.
        on_gap: called in the tick thread with (last index stored, last index missing) when a peer's
            snapshot skips entries that this node's history lacks.
        on_restore: called in the tick thread with the last index that a restored snapshot covers.
            Subscribers do not receive those entries, apart from the events that the snapshot
            carries.

    Attributes:
        tail: the latest log entries in their raw form.
    """

    def __init__(
        self,
        *,
        watermark: Callable[[], int],
        on_gap: Callable[[int, int], None],
        on_restore: Callable[[int], None] = lambda _: None,
    ):
        self.lock = threading.RLock()
        self._state = State()
        self.view = View(self._state, self.lock)
        self._sinks: list[Sink] = []
        self._contained: list[Sink] = []
        self._watermark = watermark
        self._on_gap = on_gap
        self._on_restore = on_restore
        self._pending: deque[Committed] = deque()
        self._hole_end = 0
        self.tail = Tail()

    def subscribe(self, sink: Sink, *, contain_errors: bool = False) -> None:
        """Call `sink` with every committed entry from now on, in order, in the Raft thread.

        The sink must not block. An exception in it stops the node, unless `contain_errors` is set:
        then the exception is reported, and only this sink misses the entry.
        """
        self._sinks.append(sink)
        if contain_errors:
            self._contained.append(sink)

    def apply(self, index: int, raw: bytes) -> Result:
        """Apply one log entry to the state and return its result.

        Raises:
            Incompatible: the entry's kind or version is unknown to this release.
        """
        try:
            entry = decode(raw)
        except msgspec.DecodeError as error:
            return Rejected(code="INVALID_JSON", message=f"not a log entry: {error}")
        self.tail.add(Line(index, entry.at, raw))
        with self.lock:
            level = self._state.level
            committed = apply(self._state, index, entry)
            if self._state.level != level:  # a migration has no events
                self.view.record_change(jobs=True, resources=True)
            if committed.events:
                kinds = committed.event_types
                self.view.record_change(
                    jobs=not _LISTS_JOBS.isdisjoint(kinds),
                    resources=not _RESOURCES.isdisjoint(kinds),
                )
        self._remember(committed)
        self._publish(committed)
        return committed.result

    def snapshot(self) -> Iterator[bytes]:
        """Yield the state and pending events as lines that every node in the cluster can read.

        This takes no lock, because no other thread runs in the forked child.
        """
        watermark = self._watermark()
        pending = [
            _to_wire(committed) for committed in self._pending if committed.index > watermark
        ]
        # While a gap is being filled, the watermark is inside it; a restoring node needs the gap's
        # end.
        through = max(watermark, self._hole_end)
        yield _encoder.encode_lines([_Snapshot(FORMAT, through, pending)])
        yield from encode_state(self._state)

    def state_bytes(self) -> bytes:
        """Return the canonical state, for comparing nodes at the same log index."""
        with self.lock:
            return b"".join(encode_state(self._state))

    def state_hash(self) -> str:
        """Return a digest of the canonical state, for comparing large states."""
        digest = blake2b(digest_size=16)
        with self.lock:
            for line in encode_state(self._state):
                digest.update(line)
        return digest.hexdigest()

    def restore(self, lines: Iterable[bytes], index: int) -> None:
        """Replace the state with a snapshot's, and publish the events that the snapshot carries.

        Raises:
            Incompatible: the snapshot's format is unknown, so this node must be upgraded.
        """
        remaining = iter(lines)
        snapshot = _snapshots.decode(next(remaining))
        if snapshot.format not in (1, FORMAT):
            raise Incompatible(f"snapshot format {snapshot.format} is unknown to this node")
        within = [] if snapshot.state is msgspec.UNSET else [bytes(snapshot.state)]
        state = decode_state(chain(within, remaining))
        with self.lock:
            self._state = state
            self.view.replace_state(state)
        self.tail.begin(index)
        self._on_restore(index)
        last_stored = self._watermark()
        if self._pending:
            last_stored = max(last_stored, self._pending[-1].index)
        if snapshot.through > last_stored:
            self._hole_end = snapshot.through
            self._on_gap(last_stored, snapshot.through)
        for pending in snapshot.pending:
            if pending.index > last_stored:
                committed = _from_wire(pending)
                self._remember(committed)
                self._publish(committed)

    def _remember(self, committed: Committed) -> None:
        self._pending.append(committed)
        watermark = self._watermark()
        while self._pending and self._pending[0].index <= watermark:
            self._pending.popleft()

    def _publish(self, committed: Committed) -> None:
        for sink in self._sinks:
            try:
                sink(committed)
            except Exception as error:
                if sink not in self._contained:
                    raise
                report_item_failure("log subscriber", sink.__qualname__, error)


_LISTS_JOBS = frozenset(event for event in EVENTS.values() if event.LISTS_JOBS)
_RESOURCES = frozenset(
    {
        *(ResourceSaved, ResourceDeleted, ResourceReencrypted, IdentityRecorded, PersonErased),
        *(OwnershipChanged, OwnershipTransferred),
    }
)


def _to_wire(committed: Committed) -> _Pending:
    result = committed.result
    return _Pending(
        committed.index,
        committed.at,
        committed.actor,
        committed.kind,
        committed.target,
        result if isinstance(result, Accepted) else None,
        result if isinstance(result, Rejected) else None,
        [
            _Fact(type(event).__name__, msgspec.Raw(_encoder.encode(event)))
            for event in committed.events
        ],
        committed.repeated,
        committed.origin,
        committed.person,
        committed.hides_passwords,
    )


def _from_wire(pending: _Pending) -> Committed:
    return Committed(
        index=pending.index,
        at=pending.at,
        actor=pending.actor,
        kind=pending.kind,
        target=pending.target,
        events=tuple(
            msgspec.json.decode(fact.body, type=EVENTS[fact.kind]) for fact in pending.facts
        ),
        result=pending.accepted or pending.rejected or Accepted(),
        repeated=pending.repeated,
        origin=pending.origin,
        person=pending.person,
        hides_passwords=pending.hides_passwords,
    )
