"""Monitors attempts that run outside the nodes: polls their status and ends overdue ones."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Sequence
from typing import Final

import structlog

from engine.core.clock import SECOND_US, Clock
from engine.core.containment import contained, report_item_failure
from engine.core.errors import ChronosError
from engine.core.ids import ExecutionId, Instant
from engine.core.waiting import wait_for_next_poll
from engine.model.runs.execution import EXTERNAL_EPOCH, Execution, Status
from engine.model.targets.heartbeat import heartbeat_of
from engine.raft.batches import propose_batch
from engine.raft.store import Store
from engine.state.broadcast import is_waiting_entry, why_stranded
from engine.state.messages import Committed
from engine.state.messages.executions import LostAttempt
from engine.state.messages.pings import Ping, RecordPings, Signal
from engine.state.messages.workers import EndLeases
from engine.state.node_leases import is_on_node
from engine.state.view import View
from engine.state.worker_registry import SILENCE_US
from engine.state.workers import lease_expiry_reason

log = structlog.get_logger(__name__)

LEASE_CHECK_INTERVAL_S: Final = 1.0
BATCH_MAX: Final = 1_000
POLL_RETRY_US: Final = 120 * SECOND_US
"""How long to wait before repeating a status poll whose result never arrived."""
GRACE_US: Final = SILENCE_US
"""How long a new leader waits before expiring leases, since none could renew without a leader."""
LOG_LEAD_US_MAX: Final = 5 * SECOND_US
"""The furthest that log time may lead cluster time before leases would look falsely overdue."""
RUNS_PER_CHECK: Final = 2_000
"""How many open runs are scanned per check, on average."""


class ExternalRuns:
    """Finds the runs that have a lease, report their own end, or wait for one particular worker.

    With up to `RUNS_PER_CHECK` open runs, each call scans them all. With more, scans become rarer
    in proportion, and the log's events supply the runs that qualify in between.
    """

    def __init__(self, view: View):
        self._view = view
        self._run_ids: dict[ExecutionId, None] = {}
        self._arrived: deque[ExecutionId] = deque()
        self._calls_until_scan = 0
        self._follows_log = False

    def reset(self) -> None:
        """Stop following the log, and scan all open runs at the next call."""
        self._calls_until_scan, self._follows_log = 0, False

    def on_committed(self, committed: Committed) -> None:
        """Note the runs that a log entry made external. Called in the tick thread."""
        if self._follows_log:
            for event in committed.events:
                run = getattr(event, "execution", None)
                if isinstance(run, Execution) and _is_external(run):
                    self._arrived.append(run.id)

    def current(self) -> list[Execution]:
        """Return the external runs as they are now."""
        candidates: Iterable[Execution | None]
        if self._calls_until_scan > 0:
            self._calls_until_scan -= 1
            while self._arrived:
                self._run_ids[self._arrived.popleft()] = None
            candidates = map(self._view.execution, self._run_ids)
        else:
            self._arrived.clear()
            self._follows_log = True  # before the scan, so that no entry falls between the two
            candidates = open_runs = self._view.open_executions()
            self._calls_until_scan = (len(open_runs) - 1) // RUNS_PER_CHECK
            self._follows_log = self._calls_until_scan > 0
        runs = [run for run in candidates if run is not None and _is_external(run)]
        self._run_ids = dict.fromkeys(run.id for run in runs)
        return runs


class LeaseMonitor:
    """Leader task that polls leased attempts and ends those that are overdue.

    Args:
        node: this node's ID, used as the actor of its proposals.
        poll_targets: starts polling the targets of these attempts for their status; it must not
            block.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        clock: Clock,
        *,
        poll_targets: Callable[[Sequence[Execution]], None],
    ):
        self._node = node
        self._store = store
        self._clock = clock
        self._poll_targets = poll_targets
        self._last_polled: dict[ExecutionId, tuple[Instant, int]] = {}
        """For each run, the due time of its last status poll and the monotonic time it was sent."""
        self._since_us = -GRACE_US
        self._external = ExternalRuns(store.view)
        store.subscribe(self._external.on_committed)

    async def run(self) -> None:
        """Check the leases periodically, until cancelled."""
        self._last_polled.clear()
        self._since_us = self._clock.monotonic_us()
        try:
            while True:
                await wait_for_next_poll(LEASE_CHECK_INTERVAL_S)
                try:
                    await self.check_leases()
                except ChronosError as error:
                    log.warning(
                        "proposal to end overdue attempts got no response; retrying",
                        error=str(error),
                    )
        finally:
            self._external.reset()

    async def check_leases(self) -> None:
        """Poll the targets that are due for a status check, and end overdue attempts."""
        view, now, cluster_now = self._store.view, self._store.now_us(), self._clock.now_us()
        runs = self._external.current()
        is_new = self._clock.monotonic_us() - self._since_us < GRACE_US
        unheard = tuple(
            Ping(job_id=run.job_id, execution_id=run.id, signal=Signal.OVERDUE, at_us=cluster_now)
            for run in runs
            if run.is_reported and _is_end_overdue(view, run, cluster_now)
        )
        if unheard and not is_new:
            await self._propose(RecordPings(pings=unheard[:BATCH_MAX]))
        leased = [run for run in runs if run.lease is not None]
        self._poll_due_targets(leased, now)
        if now - cluster_now > LOG_LEAD_US_MAX:
            return
        late = [run for run in leased if lease_expiry_reason(run, now)]
        if is_new:  # unlike workers and targets, nodes find a new leader at once
            late = [run for run in late if (job := view.sent_by(run)) and is_on_node(run, job)]
        else:
            late += [run for run in runs if run.wants and _is_stranded(view, run, now)]
        silent = [] if is_new else view.silent_workers(now, leased)
        if late or silent:
            attempts = tuple(LostAttempt(run.id, run.attempt) for run in late[:BATCH_MAX])
            command = EndLeases(attempts=attempts, workers=tuple(silent[:BATCH_MAX]))
            await self._propose(command)

    async def _propose(self, command: RecordPings | EndLeases) -> None:
        _, rejected = await propose_batch(self._store, command, actor=self._node)
        for item, error in rejected:
            if isinstance(item, Ping | LostAttempt):
                report_item_failure("run", item.execution_id, error)
            else:
                report_item_failure("worker", str(item), error)

    def _poll_due_targets(self, leased: Sequence[Execution], now: Instant) -> None:
        monotonic_us = self._clock.monotonic_us()
        due: list[Execution] = []
        previous, self._last_polled = self._last_polled, {}
        for run in leased:
            lease = run.lease
            if lease is None or not lease.status_url or run.status is not Status.RUNNING:
                continue
            last_poll = previous.get(run.id)
            waits = (
                last_poll
                and last_poll[0] == lease.ask_us
                and monotonic_us - last_poll[1] < POLL_RETRY_US
            )
            if last_poll and waits:
                self._last_polled[run.id] = last_poll
            elif lease.ask_us <= now:
                due.append(run)
                self._last_polled[run.id] = lease.ask_us, monotonic_us
        if due:
            self._poll_targets(due)


def _is_external(run: Execution) -> bool:
    return run.epoch == EXTERNAL_EPOCH or run.lease is not None or is_waiting_entry(run)


def _is_stranded(view: View, run: Execution, now: Instant) -> bool:
    """Return whether a run belongs to an `every_worker` step and its worker has disappeared."""
    job = view.sent_by(run) if is_waiting_entry(run) else None
    return job is not None and bool(why_stranded(run, job, view.worker, now))


def _is_end_overdue(view: View, run: Execution, now: Instant) -> bool:
    """Return whether an external run has failed to report its end in time."""
    job = view.job(run.job_id)
    with contained("run", run.id):
        heartbeat = heartbeat_of(job.spec) if job else None
        return now - run.attempt_started_us > (heartbeat.longest_us if heartbeat else 0)
    return False
