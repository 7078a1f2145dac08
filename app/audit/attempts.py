"""What callers were refused, and which secrets were used: gathered, counted, and noted in the log.

Neither bad requests nor busy jobs may flood it. What is new is noted within seconds; an equal one
is counted, and noted with its number after an hour. Of too many different ones only their sum is
kept; callers without a name have a bound of their own, so that they crowd nobody out.
"""

from __future__ import annotations

import asyncio
import contextlib
import threading
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final, NamedTuple

import structlog

from engine.core.clock import SECOND_US, Clock
from engine.core.containment import report_item_failure
from engine.core.errors import ChronosError
from engine.core.ids import Instant, new_salt
from engine.guard.caller import Caller
from engine.guard.need import Need
from engine.history.rows import action_of
from engine.raft.batches import propose_batch
from engine.raft.store import Store
from engine.state.messages import Command
from engine.state.messages.audit import Attempt, NoteAttempts

log = structlog.get_logger(__name__)

PACE_S: Final = 5.0
PERIOD_US: Final = 3600 * SECOND_US
DIFFERENT_MAX: Final = 500
"""So many different ones are told apart within an hour, of callers with a name and of others."""
BATCH_MAX: Final = 250
TEXT_MAX: Final = 200


class Noted(NamedTuple):
    """What makes two of them equal; fields as in `Attempt`."""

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


class Attempts:
    """See the module; `note` and `use` may be called in any thread.

    Args:
        node: this node's id, which uses secrets and proposes.
        level: what all members understand.
    """

    def __init__(self, node: str, store: Store, clock: Clock, level: Callable[[], int]):
        self._node = node
        self._store = store
        self._clock = clock
        self._level = level
        self._lock = threading.Lock()
        self._tallies: dict[Noted, _Tally] = {}
        self._waiting: list[Attempt] = []

    def note(self, one: Noted) -> None:
        """Count one."""
        one = Noted(*(text[:TEXT_MAX] for text in one))
        now = self._clock.now_us()
        with self._lock:
            tally = self._tallies.get(one)
            if tally is None and self._is_full(bool(one.actor)):
                one = Noted(one.action, code=one.code)
                tally = self._tallies.get(one)
            if tally is None:
                tally = self._tallies[one] = _Tally(now, now)
            if not tally.times:
                tally.first_us = now
            tally.times += 1
            tally.last_us = now

    def use(self, label: str) -> None:
        """Count that this node opened what is sealed under a label, such as `secret/etl/api.value`.

        What belongs to no resource, as a session does, is none.
        """
        kind, _, name = label.partition("/")
        if name:
            target = label.rpartition(".")[0]
            namespace = name.partition("/")[0]
            self.note(Noted(f"use_{kind}", self._node, target=target, namespace=namespace))

    def _is_full(self, has_name: bool) -> bool:
        if len(self._tallies) < DIFFERENT_MAX:
            return False
        return sum(bool(one.actor) == has_name for one in self._tallies) >= DIFFERENT_MAX

    async def run(self) -> None:
        """Note what there is, until cancelled."""
        while True:
            await asyncio.sleep(PACE_S)
            await self.flush()

    async def flush(self, *, whole: bool = False) -> None:
        """Record what is due, or with `whole` all that was counted. Calls may overlap."""
        if self._level() < NoteAttempts.LEVEL:
            return
        due = self._due(whole=whole)
        with self._lock:
            waiting, self._waiting = self._waiting + due, []
        try:
            with contextlib.suppress(ChronosError):  # there is no leader: later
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
        now, found = self._clock.now_us(), []
        with self._lock:
            for one, tally in list(self._tallies.items()):
                is_due = tally.noted_us is None or not 0 <= now - tally.noted_us < PERIOD_US
                if tally.times and (is_due or whole):
                    found.append(_attempt(one, tally))
                    tally.times, tally.noted_us = 0, now
                elif is_due:
                    del self._tallies[one]
        return found


def on_forbidden(note: Callable[[Noted], None]) -> Callable[[Caller, Command, Need], None]:
    """Notes commands that callers may not have proposed."""

    def hear(caller: Caller, command: Command, need: Need) -> None:
        action = action_of(type(command).__name__)
        said = (action, str(caller), caller.address, command.about, need.namespace)
        note(Noted(*said, code="FORBIDDEN", permission=need.permission))

    return hear


def _attempt(one: Noted, tally: _Tally) -> Attempt:
    return Attempt(
        **one._asdict(),
        first_us=tally.first_us,
        last_us=tally.last_us,
        times=tally.times,
        salt=new_salt(),
    )
