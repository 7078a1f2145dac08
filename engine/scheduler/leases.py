"""What goes on outside of the nodes: asked how far it is, and given up when overdue."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from typing import Final

import structlog

from engine.core.clock import SECOND_US, Clock
from engine.core.containment import contained, report_item_failure
from engine.core.errors import ChronosError
from engine.core.ids import ExecutionId, Instant
from engine.model.execution import Execution, Status
from engine.model.targets.heartbeat import heartbeat_of
from engine.raft.batches import propose_batch
from engine.raft.store import Store
from engine.state.broadcast import is_waiting_entry, why_stranded
from engine.state.command_leases import is_node_command
from engine.state.messages.executions import Lost
from engine.state.messages.pings import Ping, RecordPings, Signal
from engine.state.messages.workers import EndLeases
from engine.state.view import View
from engine.state.workers import SILENCE_US, overdue

log = structlog.get_logger(__name__)

LOOK_S: Final = 1.0
BATCH_MAX: Final = 1_000
AGAIN_US: Final = 120 * SECOND_US
"""A question that nobody heard the answer of is asked again after so long."""
GRACE_US: Final = SILENCE_US
"""So long a new leader gives up nobody: without one, none could be heard."""
AHEAD_US: Final = 5 * SECOND_US
"""By the log's time, where it is so far ahead of the cluster's, everything would be overdue."""


class Leases:
    """Looks while this node leads.

    Args:
        node: this node's id, the actor of its proposals.
        level: up to which level all members understand the log.
        ask: has targets asked how far these attempts are; it must not block.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        clock: Clock,
        *,
        level: Callable[[], int],
        ask: Callable[[Sequence[Execution]], None],
    ):
        self._node = node
        self._store = store
        self._clock = clock
        self._level = level
        self._ask = ask
        self._asked: dict[ExecutionId, tuple[Instant, int]] = {}
        """What was due when a target was asked last, and when that was."""
        self._since_us = -GRACE_US

    async def run(self) -> None:
        """Look again and again, until cancelled."""
        self._asked.clear()
        self._since_us = self._clock.monotonic_us()
        while True:
            await asyncio.sleep(LOOK_S)
            if self._level() < EndLeases.LEVEL:
                continue
            try:
                await self.look()
            except ChronosError as error:
                log.warning("overdue attempts not answered, looked at again", error=str(error))

    async def look(self) -> None:
        """Ask what is due to be asked, and end what is overdue now."""
        view, now, at = self._store.view, self._store.now_us(), self._clock.now_us()
        runs = view.open_executions()
        is_new = self._clock.monotonic_us() - self._since_us < GRACE_US
        unheard = tuple(
            Ping(job_id=one.job_id, execution_id=one.id, signal=Signal.OVERDUE, at_us=at)
            for one in runs
            if one.is_reported and _is_unheard(view, one, at)
        )
        if unheard and not is_new:
            await self._propose(RecordPings(pings=unheard[:BATCH_MAX]))
        leased = [one for one in runs if one.lease is not None]
        self._ask_some(leased, now)
        if now - at > AHEAD_US:
            return
        late = [one for one in leased if overdue(one, now)]
        if is_new:  # unlike workers and targets, a node that is not heard terminates its commands
            late = [run for run in late if (job := view.sent_by(run)) and is_node_command(run, job)]
        else:
            late += [run for run in runs if run.wants and _is_stranded(view, run, now)]
        silent = [] if is_new else view.silent_workers(now)
        if late or silent:
            attempts = tuple(Lost(one.id, one.attempt) for one in late[:BATCH_MAX])
            command = EndLeases(attempts=attempts, workers=tuple(silent[:BATCH_MAX]))
            await self._propose(command)

    async def _propose(self, command: RecordPings | EndLeases) -> None:
        _, rejected = await propose_batch(self._store, command, actor=self._node)
        for item, error in rejected:
            if isinstance(item, Ping | Lost):
                report_item_failure("run", item.execution_id, error)
            else:
                report_item_failure("worker", str(item), error)

    def _ask_some(self, leased: Sequence[Execution], now: Instant) -> None:
        monotonic_us = self._clock.monotonic_us()
        due: list[Execution] = []
        known, self._asked = self._asked, {}
        for one in leased:
            lease = one.lease
            if lease is None or not lease.status_url or one.status is not Status.RUNNING:
                continue
            asked = known.get(one.id)
            waits = asked and asked[0] == lease.ask_us and monotonic_us - asked[1] < AGAIN_US
            if asked and waits:
                self._asked[one.id] = asked
            elif lease.ask_us <= now:
                due.append(one)
                self._asked[one.id] = lease.ask_us, monotonic_us
        if due:
            self._ask(due)


def _is_stranded(view: View, run: Execution, now: Instant) -> bool:
    """Whether a run is an entry of a broadcast whose worker has disappeared."""
    job = view.sent_by(run) if is_waiting_entry(run) else None
    return job is not None and bool(why_stranded(run, job, view.worker, now))


def _is_unheard(view: View, run: Execution, now: Instant) -> bool:
    """Whether nobody reported in time how a run elsewhere ended."""
    job = view.job(run.job_id)
    with contained("run", run.id):
        heartbeat = heartbeat_of(job.spec) if job else None
        return now - run.attempt_started_us > (heartbeat.longest_us if heartbeat else 0)
    return False
