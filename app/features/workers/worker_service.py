"""Hands runs to workers and accepts their reports.

Any node can do this, because the Raft log records which worker has which attempt.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import partial
from typing import Final

import structlog
from msgspec import UNSET, structs

from app.features.workers.exchange import (
    CLAIM_MAX,
    Claim,
    ClaimResponse,
    FinishedCommand,
    HeldAttempt,
    Report,
)
from app.features.workers.writes import refuse_outdated
from app.node.event_stream import Follower
from app.node.sensitive_requests import neighbor_secrets, reported_result, request_to_send
from app.writes.gathering import RequestBatcher
from app.writes.proposer import Proposer
from app.writes.refused import Refused
from engine.core.clock import SECOND_US, Clock
from engine.core.errors import ChronosError, NotReady
from engine.core.ids import ExecutionId
from engine.core.waiting import wait_for_event
from engine.dispatch.commands import Order, order_of
from engine.dispatch.dispatcher import Request, Unsendable
from engine.dispatch.outbox import Batches, encoded_size_max
from engine.dispatch.protocols.command import ClusterFiles, result_of_run, with_files
from engine.dispatch.response_capture import with_capture
from engine.dispatch.secrets.substitution import (
    OpenSecret,
    await_secrets,
    no_connections,
    with_server,
)
from engine.guard.caller import access_of
from engine.guard.need import Need, job_of_run, target_needs
from engine.logs.store import LogStore
from engine.model.jobs.job import Guarantee, JobSpec
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution, Status, Trigger
from engine.state.allowed_workers import worker_refusal
from engine.state.messages import Committed
from engine.state.messages.executions import ExecutionAdded, ExecutionEnded, ExecutionQueued
from engine.state.messages.workers import (
    AttemptLeased,
    AttemptOutput,
    ClaimAttempts,
    DismissWorker,
    NoteWorkers,
    ReportAttempts,
)
from engine.state.migrations.releases import is_unsupported, keeps_folders
from engine.state.view import View
from engine.state.worker_registry import SILENCE_US, Worker

log = structlog.get_logger(__name__)

LIVENESS_INTERVAL_S: Final = 5.0
"""Seconds between Raft log entries that record which workers are alive."""
NEXT_CLAIM_S: Final = 3.0
"""Seconds within which a connected worker claims again, even if it has no free slot."""
SHARED_CLAIMS_MAX: Final = 3
"""Number of claims in a row, 50 ms apart, after which a worker takes what others have not."""
RUN_PERMISSION: Final = "worker:run"
USE_SECRET_PERMISSION: Final = "secret:use"


class WorkerService:
    """Serves the claims and reports of workers.

    `on_committed` is called in the Raft tick thread. Everything else runs on the API's event loop.

    Args:
        proposer: writes to the Raft log.
        view: the committed cluster state.
        clock: the node's clock.
        open_secret: returns the secrets that commands refer to.
        logs: the logs on this node, in which the patterns of metrics are searched.
        files: returns this node's access to code and files.
    """

    def __init__(
        self,
        proposer: Proposer,
        view: View,
        clock: Clock,
        open_secret: OpenSecret,
        logs: LogStore | None = None,
        files: Callable[[], ClusterFiles | None] = lambda: None,
    ):
        self._files = files
        self._logs = logs
        self._proposer = proposer
        self._view = view
        self._clock = clock
        self._open_secret = open_secret
        self._followers: set[Follower] = set()
        self._seen_workers: set[str] = set()
        self._shared_claims: dict[str, int] = {}
        """How often each worker has left runs to others since it last found none waiting."""
        self._liveness_task: asyncio.Task[None] | None = None
        self._confirmations = RequestBatcher(self._confirm)
        self._is_over = False
        self._awaited_claims: dict[asyncio.Event, tuple[str, str]] = {}
        """The name and session of each worker whose connection is being checked."""

    def stop(self) -> None:
        """End all waiting long polls because the node is stopping. Thread-safe."""
        self._is_over = True
        for follower in tuple(self._followers):
            follower.wake()

    def on_committed(self, committed: Committed) -> None:
        """Wake the waiting workers that a committed entry concerns. Never blocks."""
        if not self._view.has_workers:
            return
        if self._followers and any(map(_concerns_workers, committed.events)):
            for follower in tuple(self._followers):
                follower.wake()

    async def is_connected(self, name: str, session: str) -> bool:
        """End a worker's long poll on this node, and return whether it sends another.

        An open connection proves nothing, because it outlives a machine that has lost power.
        """
        claimed = asyncio.Event()
        self._awaited_claims[claimed] = name, session
        try:
            for follower in tuple(self._followers):
                follower.wake()
            return await wait_for_event(claimed, NEXT_CLAIM_S)
        finally:
            self._awaited_claims.pop(claimed, None)

    async def claim(
        self,
        name: str,
        asked: Claim,
        actor: str,
        is_disconnected: Callable[[], Awaitable[bool]] | None = None,
    ) -> ClaimResponse:
        """Wait until a worker has runs to start or attempts to stop, and return them.

        A long poll outlives a worker that is killed, so it takes no runs once `is_disconnected`.

        Raises:
            Refused: the worker does not exist, is too old, or has lost its name to another process.
            ChronosError: there is no leader.
        """
        self._note(name, actor)
        for event, awaited in tuple(self._awaited_claims.items()):
            if awaited == (name, asked.session):
                del self._awaited_claims[event]
                event.set()
        arrived_us = self._clock.monotonic_us()
        if renewed := await self._renew(name, asked):
            return renewed
        until_us, turn = arrived_us + int(asked.wait_s * 1e6), asked.turn
        with self._follow() as follower:
            while True:
                if stop := self._to_stop(name, asked):
                    return ClaimResponse(self._view.applied_index, turn, stop=stop)
                worker = self._view.worker(name)
                is_it = worker is not None and worker.session == asked.session
                if worker is not None and is_it:
                    # another node claimed further, and its response was lost
                    turn = max(turn, worker.turn)
                    if not asked.holds:  # it may have registered before the nodes were upgraded
                        refuse_outdated(name, worker.version)
                if worker is None or not is_it or self._should_claim(worker, turn, asked, actor):
                    if is_disconnected is not None and await is_disconnected():
                        return ClaimResponse(self._view.applied_index, turn)
                    lease_s = (self._clock.monotonic_us() - arrived_us + SILENCE_US) / 1e6
                    claimed, orders = await self._claim(name, asked, turn, actor)
                    turn += bool(claimed)
                    if orders:
                        fenced = await self._fence_orders(name, orders)
                        index = self._view.applied_index
                        return ClaimResponse(index, turn, orders, fenced=fenced, lease_s=lease_s)
                    if claimed:  # every claimed run had ended or could not be sent
                        continue
                if asked.most:
                    self._shared_claims.pop(name, None)
                must_end = self._is_over or (name, asked.session) in self._awaited_claims.values()
                left_us = 0 if must_end else until_us - self._clock.monotonic_us()
                if left_us <= 0 or not await follower.wait(left_us / 1e6):
                    return ClaimResponse(self._view.applied_index, turn)

    def _should_claim(self, worker: Worker, turn: int, claim: Claim, actor: str) -> bool:
        """Return whether a worker's request for runs needs to be written to the Raft log.

        It does if it would get runs, repeat a lost response or update the worker's namespaces.
        """
        namespaces = access_of(actor).where_unconditional(RUN_PERMISSION)
        is_repeated = worker.turn == turn and bool(worker.given)
        is_outdated = namespaces != worker.scope
        if is_unsupported(worker.version) or not (claim.most or (claim.wait_s and worker.machine)):
            return False
        return (
            is_repeated
            or is_outdated
            or self._view.has_work(worker, namespaces, is_full=not claim.most)
        )

    def _claim_limit(self, name: str, free_slots: int) -> int:
        """Limit a claim to the worker's share, unless the others seem to have stopped claiming."""
        worker, shared = self._view.worker(name), self._shared_claims.get(name, 0)
        if worker is None or shared >= SHARED_CLAIMS_MAX:
            return free_slots
        self._shared_claims[name] = shared + 1
        return min(free_slots, self._view.fair_share(worker, self._clock.now_us()) or free_slots)

    async def _claim(
        self, name: str, claim: Claim, turn: int, actor: str
    ) -> tuple[list[ExecutionId], tuple[Order, ...]]:
        """Claim runs for a worker, and return their IDs and the instructions to send to it."""
        namespaces = access_of(actor).where_unconditional(RUN_PERMISSION)
        worker = self._view.worker(name)
        is_full = bool(claim.wait_s and not claim.most and worker and worker.machine)
        command = ClaimAttempts(
            worker=name,
            session=claim.session,
            turn=turn,
            most=CLAIM_MAX if is_full else self._claim_limit(name, claim.most),
            is_full=is_full,
            namespaces=tuple(sorted(namespaces.names)),
            others=namespaces.others,
            restrictions=self._view.worker_restrictions(self._clock.now_us()),
        )
        claimed = await self._proposer.propose(command, actor, "")
        executions = [self._view.execution(execution_id) for execution_id in claimed]
        orders, refused = [], []
        for execution in executions:
            if execution is None or not _is_leased_to(execution, name):
                continue  # cancelled since it was claimed
            try:
                orders.append(await self._order(execution, name, actor))
            except ChronosError as error:
                refused.append(self._unsendable(execution, error))
        if refused:
            await self._proposer.propose(
                ReportAttempts(worker=name, results=tuple(refused)), actor, ""
            )
        return claimed, tuple(orders)

    async def _order(self, execution: Execution, name: str, actor: str) -> Order:
        """Build a worker's instruction to run a command, once the run's secrets are available."""
        job = self._view.sent_by(execution)
        if job is None:
            raise ChronosError("the job was deleted")
        if execution.stop_reason:
            raise ChronosError("the run was cancelled")
        if need := _missing_secret_permission(job.spec, actor):
            scope = f"in the namespace {need.namespace}" if need.namespace else "everywhere"
            reason = (
                "its worker is not allowed to use secrets: "
                f"the worker's key needs {USE_SECRET_PERMISSION} {scope}"
            )
            raise Unsendable(reason, is_final=True)
        request = with_capture(request_to_send(self._view, execution, job))
        worker = self._view.worker(name)
        if worker is None:
            raise ChronosError(f"the worker {name} has left the cluster")
        if reason := worker_refusal(request.job.spec, worker, self._view.resource):
            raise Unsendable(reason, is_final=True)
        neighbors = neighbor_secrets(
            self._view, execution, job, partial(self._may_run, worker, actor)
        )
        request = structs.replace(request, neighbor_secrets=neighbors)
        order = await await_secrets(
            lambda: order_of(with_server(request, self._open_secret, no_connections)[0])
        )
        if job.spec.reads_upstream_files and (files := self._files()):
            order = await with_files(files, request, order)
        if order.folder and not keeps_folders(worker.version):
            reason = f"it needs its working folder; upgrade the worker {name}"
            raise Unsendable(reason, is_final=True)
        if execution.trigger is Trigger.SCHEDULE and (adoption := self._view.adoption_of(job)):
            is_first_attempt = execution.attempt == 1  # cron does not retry what Chronos began
            order = structs.replace(order, cron_root=adoption.root if is_first_attempt else "")
        return order

    def _may_run(self, worker: Worker, actor: str, spec: JobSpec) -> bool:
        """Return whether a worker could be sent a command with its secrets."""
        if not worker.serves(spec) or worker_refusal(spec, worker, self._view.resource):
            return False
        return _missing_secret_permission(spec, actor) is None

    def _unsendable(self, execution: Execution, error: ChronosError) -> AttemptResult:
        is_final = isinstance(error, Unsendable) and error.is_final
        is_outage = isinstance(error, NotReady)  # which is no failure of the job
        return AttemptResult(
            execution_id=execution.id,
            attempt=execution.attempt,
            outcome=AttemptOutcome.LOST if is_outage else AttemptOutcome.FAILED,
            is_unsent=is_outage or UNSET,
            started_us=execution.attempt_started_us,
            finished_us=max(execution.attempt_started_us, self._clock.now_us()),
            error=f"the command cannot be sent: {error}",
            reached=False,
            retry_after_us=None if is_final else 0,
        )

    def _to_stop(self, name: str, claim: Claim) -> tuple[HeldAttempt, ...]:
        """Return the attempts that a worker should stop because they are no longer wanted.

        Return none if this node's state is older than what the worker has seen.
        """
        if self._view.applied_index < claim.index:
            return ()
        runs = ((attempt, self._leased_execution(name, attempt)) for attempt in claim.holds)
        return tuple(attempt for attempt, run in runs if run is None or run.stop_reason)

    def _leased_execution(self, name: str, attempt: HeldAttempt) -> Execution | None:
        execution = self._view.execution(attempt.execution_id)
        is_it = execution is not None and execution.attempt == attempt.attempt
        return execution if execution and is_it and _is_leased_to(execution, name) else None

    async def report(self, name: str, report: Report, actor: str) -> int:
        """Write a worker's report to the Raft log, and return how many items arrived too late.

        Raises:
            ChronosError: there is no leader. The worker must send the whole report again.
        """
        self._note(name, actor)
        if left_to_cron := tuple(
            (ended.execution_id, ended.attempt)
            for ended in report.ended
            if ended.ran.is_left_to_cron
        ):
            await self._propose(ReportAttempts(worker=name, left_to_cron=left_to_cron), actor)
            started = tuple(ended for ended in report.ended if not ended.ran.is_left_to_cron)
            report = structs.replace(report, ended=started)
        results = await self._results(name, report)
        if len(results) < len(report.ended):  # another node may have just assigned these runs
            await self._proposer.barrier()
            results = await self._results(name, report)
        late = len(report.ended) - len(results)
        outputs = tuple(
            AttemptOutput(output.execution_id, output.attempt, output.text)
            for output in report.wrote
        )
        batches = Batches()
        for result in results:
            batches.add([result], encoded_size_max(result))
        while batch := batches.pop():
            late += await self._propose(ReportAttempts(worker=name, results=tuple(batch)), actor)
        if outputs:
            late += await self._propose(ReportAttempts(worker=name, said=outputs), actor)
        return late

    async def _propose(self, command: ReportAttempts, actor: str) -> int:
        return len(await self._proposer.propose(command, actor, ""))

    async def _results(self, name: str, report: Report) -> list[AttemptResult]:
        """Return the reported results of those attempts that this node knows the worker has."""
        results = [await self._result(name, ended) for ended in report.ended]
        return [result for result in results if result is not None]

    async def _result(self, name: str, ended: FinishedCommand) -> AttemptResult | None:
        execution = self._leased_execution(name, HeldAttempt(ended.execution_id, ended.attempt))
        job = self._view.sent_by(execution) if execution else None
        if execution is None or job is None:
            return None
        request = with_capture(request_to_send(self._view, execution, job))
        order, started_us = order_of(request), execution.attempt_started_us
        # The worker's clock may report more time than has passed since the assignment.
        took_us = max(0, min(ended.took_us, self._clock.now_us() - started_us))
        ran = ended.ran
        if ran.has_content and (files := self._files()):
            ran = await files.publish(order, ran)
        result = result_of_run(request, order, order.command, ran, started_us, took_us)
        needs_secrets = request.checks_response and job.spec.secrets
        secrets = await self._secrets_of(request) if needs_secrets else ()
        return await reported_result(self._view, request, result, self._logs, secrets)

    async def _secrets_of(self, request: Request) -> tuple[str, ...] | None:
        """Return the secrets that a worker has redacted, or None if they are unavailable."""
        try:
            return await await_secrets(
                lambda: with_server(request, self._open_secret, no_connections)[1]
            )
        except ChronosError:  # refusing the report would lose the result of the work
            return None

    async def dismiss(self, name: str, session: str, actor: str) -> None:
        """Remove a worker that is shutting down, so that its remaining attempts are retried.

        Without a session, release the name of a worker that has stopped or no longer responds.

        Raises:
            Refused: the worker does not exist, or belongs to another process or another team.
        """
        scope = access_of(actor).where_unconditional("worker:run")
        command = DismissWorker(
            worker=name, session=session, namespaces=tuple(sorted(scope.names)), others=scope.others
        )
        worker = None if session else self._view.worker(name)
        if worker and not worker.is_silent(self._clock.now_us()):
            hint = "stop it, or if it crashed, try again in a minute"
            raise Refused("CONFLICT", f"the worker {name} was connected a moment ago; {hint}")
        if worker:
            await self._proposer.propose(
                structs.replace(command, session=worker.session), actor, ""
            )
            if worker.is_borrowed:
                return  # it leaves no reservation of its own
        await self._proposer.propose(command, actor, "")

    # ---- leases ------------------------------------------------------------------------------

    async def _renew(self, name: str, claim: Claim) -> ClaimResponse | None:
        """Return the response to a claim that renews leases, or None for any other claim."""
        if claim.most or claim.wait_s or not claim.holds:
            return None
        await self._confirmations.take(name)  # which also brings the view up to date
        worker = self._view.worker(name)
        if worker is None or worker.session != claim.session:
            return None
        return ClaimResponse(
            self._view.applied_index,
            claim.turn,
            stop=self._to_stop(name, claim),
            fenced=self._repeatable(name, claim.holds),
            lease_s=SILENCE_US / 1e6,
        )

    async def _fence_orders(self, name: str, orders: Iterable[Order]) -> tuple[HeldAttempt, ...]:
        """Return the runs given to a worker that need a lease, after recording that it is alive."""
        fenced = self._repeatable(
            name, (HeldAttempt(new.execution_id, new.attempt) for new in orders)
        )
        worker = self._view.worker(name)
        # The Raft log does not count a repeated claim as a sign that the worker is alive.
        if fenced and worker and self._clock.now_us() - worker.heard_us > SECOND_US:
            await self._confirmations.take(name)
        return fenced

    def _repeatable(self, name: str, attempts: Iterable[HeldAttempt]) -> tuple[HeldAttempt, ...]:
        """Return the attempts that another worker could repeat if this one stops responding."""
        others = [worker for worker in self._view.workers() if worker.name != name]
        repeatable = []
        for attempt in attempts:
            execution = self._leased_execution(name, attempt)
            if execution is None or self._view.is_bound_to_worker(execution):
                continue
            job = job_of_run(self._view, execution.id)
            if job is None or job.spec.guarantee is Guarantee.AT_MOST_ONCE:
                continue
            if any(self._view.can_take_over(worker, job) for worker in others):
                repeatable.append(attempt)
        return tuple(repeatable)

    async def _confirm(self, names: list[str]) -> list[str]:
        """Record in the Raft log that these workers are alive."""
        await self._proposer.propose(NoteWorkers(heard=tuple(sorted(set(names)))), "", "")
        return names

    # ---- worker liveness ----

    def _note(self, name: str, actor: str) -> None:
        """Record within a few seconds that a worker is alive, if the caller registered it.

        Otherwise another team's key could keep a dead worker's runs from being reassigned.
        """
        worker = self._view.worker(name)
        if worker is None or worker.by != actor:
            return
        self._seen_workers.add(name)
        if self._liveness_task is None:
            self._liveness_task = asyncio.create_task(self._flush_liveness())

    async def _flush_liveness(self) -> None:
        try:
            while self._seen_workers:
                seen, self._seen_workers = self._seen_workers, set()
                alive = tuple(sorted(name for name in seen if self._view.worker(name)))
                if alive:
                    try:
                        command = NoteWorkers(heard=alive)
                        await self._proposer.propose(command, "", "")
                    except ChronosError as error:
                        log.warning("worker liveness not recorded", error=str(error))
                await asyncio.sleep(LIVENESS_INTERVAL_S)
        finally:
            self._liveness_task = None

    @contextmanager
    def _follow(self) -> Iterator[Follower]:
        follower = Follower()
        self._followers.add(follower)
        try:
            yield follower
        finally:
            self._followers.discard(follower)


def _missing_secret_permission(spec: JobSpec, actor: str) -> Need | None:
    """Return the permission for one of a command's secrets that a worker's key lacks, if any."""
    access = access_of(actor)
    for need in target_needs(spec):
        if need.permission == USE_SECRET_PERMISSION and not access.permits(need):
            return need
    return None


def _is_leased_to(execution: Execution, name: str) -> bool:
    """Return whether a run is currently running on the named worker."""
    lease = execution.lease
    return execution.status is Status.RUNNING and lease is not None and lease.worker == name


def _concerns_workers(event: object) -> bool:
    kind = type(event)
    if kind is ExecutionAdded or kind is ExecutionQueued:
        # the exact type was checked
        return bool(event.execution.wants)  # type: ignore[attr-defined]
    if isinstance(event, AttemptLeased):
        return bool(event.execution.stop_reason)
    if kind is ExecutionEnded:
        lease = event.execution.lease  # type: ignore[attr-defined]  # as above
        return lease is not None and event.status is Status.CANCELLED  # type: ignore[attr-defined]  # as above
    return False
