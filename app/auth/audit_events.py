"""Counts denied requests, events, pings and uses of secrets, and records them in the audit log.

Neither bad requests nor busy jobs may flood the log. A new event is recorded within seconds.
Identical events are counted, and recorded with their count after an hour. If there are too many
distinct events, only their total is kept. Anonymous callers have a separate limit, so that they
cannot crowd out authenticated ones.
"""

from __future__ import annotations

import asyncio
import contextlib
import threading
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final, NamedTuple

from engine.core.clock import SECOND_US, Clock
from engine.core.containment import report_item_failure
from engine.core.errors import ChronosError
from engine.core.ids import Instant, new_salt
from engine.guard.caller import Caller, address_of
from engine.guard.need import Need
from engine.history.storage.change_rows import action_of
from engine.raft.batches import propose_batch
from engine.raft.store import Store
from engine.state.messages import Command
from engine.state.messages.audit import Attempt, NoteAttempts

FLUSH_INTERVAL_S: Final = 5.0
PERIOD_US: Final = 3600 * SECOND_US
DISTINCT_EVENTS_MAX: Final = 500
"""Maximum number of distinct audit events tracked per hour.

The limit applies separately to authenticated and anonymous callers.
"""
BATCH_MAX: Final = 250
TEXT_MAX: Final = 200


class AccessEvent(NamedTuple):
    """The fields that identify an audit event for deduplication, as in `Attempt`."""

    action: str
    actor: str = ""
    address: str = ""
    target: str = ""
    namespace: str = ""
    code: str = ""
    permission: str = ""


@dataclass(slots=True)
class _Tally:
    first_us: Instant
    last_us: Instant
    times: int = 0
    noted_us: Instant | None = None


class AccessAuditor:
    """Deduplicates denied requests and secret uses, and writes them to the audit log.

    `note` and `use` are thread-safe.

    Args:
        node: this node's ID, recorded as the actor that uses secrets and proposes commands.
    """

    def __init__(self, node: str, store: Store, clock: Clock):
        self._node = node
        self._store = store
        self._clock = clock
        self._lock = threading.Lock()
        self._tallies: dict[AccessEvent, _Tally] = {}
        self._waiting: list[Attempt] = []

    def note(self, event: AccessEvent) -> None:
        """Count one occurrence of an audit event."""
        event = AccessEvent(*(text[:TEXT_MAX] for text in event))
        now = self._clock.now_us()
        with self._lock:
            tally = self._tallies.get(event)
            if tally is None and self._is_full(bool(event.actor)):
                event = AccessEvent(event.action, code=event.code)
                tally = self._tallies.get(event)
            if tally is None:
                tally = self._tallies[event] = _Tally(now, now)
            if not tally.times:
                tally.first_us = now
            tally.times += 1
            tally.last_us = now

    def note_call(self, action: str, caller: str, namespace: str) -> None:
        """Count an accepted call that is too frequent to be audited singly, such as a ping."""
        self.note(AccessEvent(action, str(caller), address_of(caller), namespace=namespace))

    def use(self, label: str) -> None:
        """Count that this node decrypted the secret with a label like `secret/etl/api.value`.

        Labels that belong to no resource, such as that of a session, are ignored.
        """
        kind, _, name = label.partition("/")
        if name:
            target = label.rpartition(".")[0]
            namespace = name.partition("/")[0]
            self.note(AccessEvent(f"use_{kind}", self._node, target=target, namespace=namespace))

    def _is_full(self, has_name: bool) -> bool:
        if len(self._tallies) < DISTINCT_EVENTS_MAX:
            return False
        return sum(bool(event.actor) == has_name for event in self._tallies) >= DISTINCT_EVENTS_MAX

    async def run(self) -> None:
        """Periodically write the counted events to the audit log, until cancelled."""
        while True:
            await asyncio.sleep(FLUSH_INTERVAL_S)
            await self.flush()

    async def flush(self, *, whole: bool = False) -> None:
        """Write the audit events that are due, or all counted events if `whole` is set.

        Concurrent calls are safe.
        """
        due = self._due(whole=whole)
        with self._lock:
            waiting, self._waiting = self._waiting + due, []
        try:
            with contextlib.suppress(ChronosError):  # without a leader, retry on the next flush
                while waiting:
                    command = NoteAttempts(attempts=tuple(waiting[:BATCH_MAX]))
                    _, rejected = await propose_batch(self._store, command, actor=self._node)
                    for _, error in rejected:
                        report_item_failure("audit record", "denied request", error)
                    del waiting[:BATCH_MAX]
        finally:
            with self._lock:
                self._waiting[:0] = waiting

    def _due(self, *, whole: bool) -> list[Attempt]:
        now, due = self._clock.now_us(), []
        with self._lock:
            for event, tally in list(self._tallies.items()):
                is_due = tally.noted_us is None or not 0 <= now - tally.noted_us < PERIOD_US
                if tally.times and (is_due or whole):
                    due.append(_attempt(event, tally))
                    tally.times, tally.noted_us = 0, now
                elif is_due:
                    del self._tallies[event]
        return due


def on_forbidden(note: Callable[[AccessEvent], None]) -> Callable[[Caller, Command, Need], None]:
    """Return a callback that audits commands that a caller was not permitted to propose."""

    def hear(caller: Caller, command: Command, need: Need) -> None:
        action = action_of(type(command).__name__)
        fields = (action, str(caller), caller.address, command.audit_subject, need.namespace)
        note(AccessEvent(*fields, code="FORBIDDEN", permission=need.permission))

    return hear


def _attempt(event: AccessEvent, tally: _Tally) -> Attempt:
    return Attempt(
        **event._asdict(),
        first_us=tally.first_us,
        last_us=tally.last_us,
        times=tally.times,
        salt=new_salt(),
    )
