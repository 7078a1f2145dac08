"""The worker's main loop: claims runs, executes their commands and reports the results.

The worker makes no decisions of its own. Assignments are recorded in the Raft log, and any node can
report them.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Final

import structlog
from msgspec import UNSET, UnsetType, structs

from app.features.workers.agent.journal import Journal
from app.features.workers.agent.link import STATE_CODES, ClusterClient, Denied, NoNodeAvailable
from app.features.workers.agent.log_backlog import LogBacklog
from app.features.workers.agent.sendmail import mail_output
from app.features.workers.agent.transfers import WorkerTransfers
from app.features.workers.exchange import (
    CLAIM_MAX,
    REPORT_MAX,
    Claim,
    ClaimResponse,
    CommandOutput,
    FinishedCommand,
    HeldAttempt,
    Register,
    Report,
    ReportResponse,
)
from engine.core.clock import Clock
from engine.core.errors import ChronosError
from engine.core.ids import new_request_id
from engine.core.supervisor import Work, spawn
from engine.core.version import VERSION
from engine.core.waiting import wait_for_event
from engine.dispatch.commands import Order, Ran, RunOrder
from engine.dispatch.commands.order import LeftCommand, LeftToSuccessor
from engine.dispatch.commands.shim import GRACE_S
from engine.dispatch.commands.succession import WAIT_S as SUCCESSOR_WAIT_S
from engine.dispatch.secrets.redactor import log_exception, redact
from engine.logs.store import LogId, LogStore
from engine.logs.writer import LogWriter
from engine.model.machine import Machine

if TYPE_CHECKING:
    from app.features.workers.agent.crontabs import CrontabWatcher

log = structlog.get_logger(__name__)

CLAIM_WAIT_S: Final = 10.0
"""How long a claim request waits for runs. Each request also acts as a heartbeat."""
FULL_WAIT_S: Final = 0.001
"""The same for a worker without a free slot, which must claim again as soon as it has one."""
BATCH_DELAY_S: Final = 0.05
"""Delay before the next claim or report, so that runs and results are batched."""
BUSY_POLL_INTERVAL_S: Final = 2.0
"""How often a worker with no free slots polls for cancellations, and runs that need no slot."""
OUTPUT_INTERVAL_S: Final = 2.0
"""How often the output of running commands is sent to the cluster."""
RENEW_S: Final = 2.0
"""How often the leases of running commands are renewed."""
FENCE_MARGIN_S: Final = GRACE_S + 2.0
"""How long before possible reassignment a command gets SIGTERM, so SIGKILL is in time.

The cluster postpones the reassignment of a command that has a longer grace period.
"""
_NAME_CONFLICT_FIELDS: Final = ("session", "name")
"""The fields that a rejection names when another process has the worker's name."""
PUBLISHING_FILES_S: Final = 60.0
"""How long a node may take to profile the files of one result."""
LAST_REQUEST_S: Final = 2.0
"""How long a request may delay a stop, and with it the next worker."""
CATCH_UP_S: Final = 5.0
CATCH_UP_TRIES: Final = 5
"""How long, and how often in a row, a report of crontabs may delay a claim after an absence."""
BACK_OFF_S: Final = (0.2, 0.5, 1.0, 2.0, 5.0)


class NameTaken(ChronosError):
    """Another process has registered as the worker with this name."""


@dataclass
class _RunningCommand:
    """A running command and its log."""

    log: LogWriter
    takes_slot: bool
    can_outlive_worker: bool
    task: asyncio.Task[None] | None = None
    reported_bytes: int = 0
    """How much output the command had written at the last report."""
    is_ending: bool = False
    """Whether the command has been cancelled. It may take a few seconds to exit."""
    lease_end: float = math.inf
    """Monotonic time in seconds when the command is terminated unless its lease is renewed."""


@dataclass(frozen=True, kw_only=True)
class Settings:
    """A worker's name, labels and limits.

    `slots` is the number of commands that run concurrently. `grace_s` is how long they may
    continue after the worker is asked to stop. With `leaves_at_once`, the worker waits only for
    those that it cannot leave to the next one.
    """

    name: str
    labels: Mapping[str, str]
    slots: int = 16
    grace_s: float = 30.0
    leaves_at_once: bool = False
    machine: Machine | UnsetType = UNSET
    adoption_file: Path | None = None
    on_registered: Callable[[], object] = lambda: None

    @property
    def limits_all(self) -> bool:
        """Whether the commands of `as_cron` jobs take a slot too."""
        return not self.machine or self.machine.limits_all


class WorkerProgram:
    """Claims runs from the cluster, executes their commands and reports the results.

    Args:
        settings: the worker's name, labels and limits.
        link: the client for the cluster's nodes.
        journal: stores results until they are delivered.
        clock: measures how long commands take.
        run: executes a command on this machine.
        logs: stores logs until a node has all of them.
        leave_commands: makes `run` leave its commands to the next worker. Without it, a stop
            terminates them.
        transfers: uploads the files of results before they are reported.
    """

    def __init__(
        self,
        settings: Settings,
        link: ClusterClient,
        journal: Journal,
        clock: Clock,
        run: RunOrder,
        logs: LogStore | None = None,
        leave_commands: Callable[[], None] | None = None,
        transfers: WorkerTransfers | None = None,
    ):
        self._transfers = transfers
        self._leave_commands = leave_commands
        self._left = 0
        self._settings = settings
        self._link = link
        self._journal = journal
        self._clock = clock
        self._run = run
        self._logs = logs
        self._backlog = LogBacklog(logs, link, self._path, self._is_running) if logs else None
        self._session = new_request_id()
        self._running: dict[HeldAttempt, _RunningCommand] = {}
        self._turn = 1
        self._index = 0
        self._is_registered = False
        self._is_leaving = False
        self._refusal: NameTaken | Denied | None = None
        self._freed = asyncio.Event()
        self._ended = asyncio.Event()
        self._adopted = asyncio.Event()
        if settings.adoption_file and settings.adoption_file.exists():
            self._adopted.set()

    def take_over(self, commands: Iterable[LeftCommand]) -> None:
        """Continue with the commands of the previous worker. Call this before `serve`."""
        for left in commands:
            log.info("command taken over", run=left.order.execution_id)
            self._start_command(left.order, left.resume, left.age_s).lease_end = left.lease_end

    def expect_no_successor(self) -> None:
        """Make a stop terminate the commands that outlast the grace period."""
        self._leave_commands = None

    async def serve(self, stop: asyncio.Event) -> None:
        """Run the worker until `stop` is set, and its commands have ended or been left.

        Raises:
            NameTaken: another process registered with this worker's name.
            Denied: the cluster does not accept workers with this API key.
        """
        reporting = self._spawn("worker-reports", self._report_forever)
        claiming = self._spawn("worker-claims", self._claim_forever)
        renewing = self._spawn("worker-leases", self._renew_forever)
        uploading = self._spawn("worker-logs", self._upload_forever)
        watching = self._spawn("worker-crontabs", self._watch_forever)
        stopping = asyncio.create_task(stop.wait())
        try:
            await asyncio.wait({claiming, stopping, reporting}, return_when="FIRST_COMPLETED")
            if self._refusal is not None:
                raise self._refusal
            log.info("worker is stopping", worker=self._settings.name, running=len(self._running))
            claiming.cancel()
            watching.cancel()
            await self._repeat_last_claim()
            self._is_leaving = True
            # keep polling, to stay their registered worker and receive cancellations
            if self._running:
                claiming = self._spawn("worker-claims", self._claim_forever)
            leave = await self._drain()
            for polling in (claiming, renewing, uploading):
                polling.cancel()
            await asyncio.wait({claiming, renewing, uploading})
            if leave:
                leave()
                await self._wait_for(self._running.values())
            await self._say_goodbye()
        finally:
            tasks = claiming, stopping, reporting, renewing, uploading, watching
            for task in tasks:
                task.cancel()
            self._cancel(self._running.values())
            await asyncio.gather(*tasks, return_exceptions=True)

    def _spawn(self, name: str, work: Work) -> asyncio.Task[None]:
        """Start a supervised task, which ends only if the cluster rejects this worker."""

        async def until_rejected() -> None:
            try:
                await work()
            except (NameTaken, Denied) as refusal:
                self._refusal = refusal

        return spawn(name, until_rejected, may_return=True, is_urgent=True)

    async def _repeat_last_claim(self) -> None:
        """Fetch the runs that the cluster assigned just as the stop interrupted a claim."""
        if self._is_registered and (self._free_slots or not self._settings.limits_all):
            with suppress(NoNodeAvailable, Denied, TimeoutError):
                async with asyncio.timeout(LAST_REQUEST_S):
                    handed = await self._send_claim(min(self._free_slots, 1), FULL_WAIT_S)
                    self._turn = handed.turn

    async def _drain(self) -> Callable[[], None] | None:
        """Give running commands their grace period, and then end those that cannot be left.

        Return the function that leaves the others.
        """
        settings = self._settings
        awaited = self._not_left() if settings.leaves_at_once else self._running.values()
        await self._wait_for(awaited, settings.grace_s)
        if self._refusal:  # another worker is about to repeat them
            self.expect_no_successor()
        await self._wait_for(self._cancel(self._not_left()))
        return self._leave_commands

    def _not_left(self) -> list[_RunningCommand]:
        """Return the commands that end with this worker."""
        return [
            command
            for command in self._running.values()
            if not (self._leave_commands and command.can_outlive_worker) or command.is_ending
        ]

    async def _wait_for(
        self, commands: Iterable[_RunningCommand], seconds: float | None = None
    ) -> None:
        if tasks := [command.task for command in commands if command.task]:
            await asyncio.wait(tasks, timeout=seconds)

    def _cancel(self, commands: Iterable[_RunningCommand]) -> list[_RunningCommand]:
        cancelled = list(commands)
        for command in cancelled:
            if command.task:
                _cancel_once(command.task)
        return cancelled

    async def _say_goodbye(self) -> None:
        """Deliver the last results and logs, and deregister unless the next worker has runs."""
        try:
            async with asyncio.timeout(LAST_REQUEST_S if self._left else None):
                while len(self._journal):
                    await self._deliver()
                if not self._left:
                    await self._link.call(
                        "DELETE", f"{self._path}?session={self._session}", None, dict
                    )
        except (ChronosError, TimeoutError) as error:
            log.warning("the cluster could not be notified of the stop", reason=str(error))
        if self._left:
            log.info(
                "commands are left to the next worker, and end if none starts in time",
                count=self._left,
                seconds=SUCCESSOR_WAIT_S,
            )
        if self._backlog:
            with suppress(TimeoutError):
                async with asyncio.timeout(LAST_REQUEST_S if self._left else None):
                    await self._backlog.upload_rest()

    @property
    def _path(self) -> str:
        return f"/api/v1/workers/{self._settings.name}"

    async def _upload_forever(self) -> None:
        if self._backlog:
            await self._backlog.run()

    @cached_property
    def _crontabs(self) -> CrontabWatcher:
        from app.features.workers.agent.crontabs import CrontabWatcher  # few machines need it

        return CrontabWatcher(self._link, self._clock, self._settings.adoption_file)

    async def _watch_forever(self) -> None:
        await self._adopted.wait()
        await self._crontabs.run()

    async def _catch_up_on_crontabs(self) -> None:
        """Report the edits made during an absence, so that no line runs in its former version."""
        if self._adopted.is_set():
            with suppress(TimeoutError):
                async with asyncio.timeout(CATCH_UP_S):
                    await self._crontabs.report_changes()

    def _is_running(self, log_id: LogId) -> bool:
        return HeldAttempt(*log_id) in self._running

    # ---- claiming runs -----------------------------------------------------------------------

    async def _claim_forever(self) -> None:
        failures = 0
        while True:
            try:
                was_away = failures or not self._is_registered
                # If only the reports of crontabs fail, the other jobs must still run.
                has_tried_enough = failures and failures % CATCH_UP_TRIES == 0
                if was_away and not has_tried_enough:
                    await self._catch_up_on_crontabs()
                if not self._is_registered:
                    await self._register()
                    self._is_registered = True
                await self._claim()
                failures = 0
            except (NoNodeAvailable, Denied) as error:
                if isinstance(error, Denied):
                    if error.field in _NAME_CONFLICT_FIELDS and error.code != "NOT_FOUND":
                        raise NameTaken(str(error)) from error
                    if error.code not in STATE_CODES:
                        raise
                    self._is_registered = False  # the cluster no longer has the registration
                await self._back_off(failures, str(error))
                failures += 1

    async def _back_off(self, failures: int, reason: str) -> None:
        wait_s = BACK_OFF_S[min(failures, len(BACK_OFF_S) - 1)]
        log.warning("request to the cluster failed, will retry", reason=reason, seconds=wait_s)
        await asyncio.sleep(wait_s)

    async def _register(self) -> None:
        """Register the worker, after delivering any results that an earlier process left.

        Delivering them first prevents their runs from being counted as lost.
        """
        while len(self._journal):
            await self._deliver()
        settings, holds = self._settings, tuple(self._running)
        request = Register(self._session, dict(settings.labels), VERSION, settings.slots)
        request = structs.replace(request, machine=settings.machine, holds=holds or UNSET)
        response = await self._link.call("PUT", self._path, request, dict)
        self._index = max(self._index, response.get("index", 0))
        settings.on_registered()
        log.info("worker registered", worker=settings.name, labels=dict(settings.labels))

    @property
    def _free_slots(self) -> int:
        taken = sum(command.takes_slot for command in self._running.values())
        return 0 if self._is_leaving else max(0, self._settings.slots - taken)

    async def _claim(self) -> None:
        if free := self._free_slots:
            handed = await self._send_claim(min(free, CLAIM_MAX), CLAIM_WAIT_S)
        else:
            takes_none = self._is_leaving or self._settings.limits_all
            handed = await self._send_claim(0, 0.0 if takes_none else FULL_WAIT_S)
        self._turn = handed.turn
        if handed.orders:
            await asyncio.sleep(BATCH_DELAY_S)
        if not self._free_slots:
            self._freed.clear()
            await wait_for_event(self._freed, BUSY_POLL_INTERVAL_S)

    async def _send_claim(self, most: int, wait_s: float) -> ClaimResponse:
        """Claim runs, or renew the leases if `wait_s` is 0, and act on the response."""
        request = Claim(
            session=self._session,
            turn=self._turn,
            most=most,
            wait_s=wait_s,
            index=self._index,
            holds=tuple(
                attempt for attempt, command in self._running.items() if not command.is_ending
            ),
        )
        path, sent_s = f"{self._path}/claim", self._clock.monotonic_us() / 1e6
        handed = await self._link.call(
            "POST", path, request, ClaimResponse, patience_s=request.wait_s
        )
        self._index = max(self._index, handed.index)
        for attempt in handed.stop:
            running = self._running.get(attempt)
            if running is not None and running.task is not None and not running.is_ending:
                log.info(
                    "terminating a command that the cluster no longer needs",
                    run=attempt.execution_id,
                )
                running.is_ending = True
                _cancel_once(running.task)
        for order in handed.orders:
            # The assignment may be delivered twice.
            attempt = HeldAttempt(order.execution_id, order.attempt)
            if attempt in self._running:
                continue
            if order.cron_root and self._crontabs.leaves_to_cron(order):
                ran = Ran(began=False, is_left_to_cron=True)
                self._record_result(attempt, self._clock.monotonic_us(), ran)
            else:
                self._start_command(order, self._run)
        ordered = (HeldAttempt(order.execution_id, order.attempt) for order in handed.orders)
        self._set_leases(ordered if wait_s else request.holds, handed, sent_s)
        self._link.learn_members(handed.nodes)
        if handed.adoption or self._adopted.is_set():
            self._crontabs.follow(handed.adoption)
            self._adopted.set()
        return handed

    # ---- leases ------------------------------------------------------------------------------

    async def _renew_forever(self) -> None:
        while True:
            await asyncio.sleep(RENEW_S)
            if self._running and self._is_registered:
                await self._renew()

    async def _renew(self) -> None:
        try:
            await self._send_claim(0, 0.0)
        except (NoNodeAvailable, Denied) as error:  # the claim task handles rejections
            log.warning("leases of commands could not be renewed", error=str(error))

    def _set_leases(
        self, attempts: Iterable[HeldAttempt], handed: ClaimResponse, sent_s: float
    ) -> None:
        """Apply the leases that a response grants, counting from when the request was sent."""
        fenced, end = set(handed.fenced), sent_s + handed.lease_s - FENCE_MARGIN_S
        for attempt in attempts:
            running = self._running.get(attempt)
            if running is None or running.is_ending:
                continue
            if attempt not in fenced:
                running.lease_end = math.inf
            elif running.lease_end < end or running.lease_end == math.inf:
                running.lease_end = end

    # ---- running -----------------------------------------------------------------------------

    def _start_command(self, order: Order, run: RunOrder, age_s: float = 0.0) -> _RunningCommand:
        attempt = HeldAttempt(order.execution_id, order.attempt)
        log = LogWriter(self._logs if order.stores_log else None, order.log_id)
        running = self._running[attempt] = _RunningCommand(
            log, order.needs_slot or self._settings.limits_all, order.can_outlive_worker
        )
        running.task = asyncio.create_task(self._execute(order, run, running, age_s))
        return running

    async def _execute(
        self, order: Order, run: RunOrder, running: _RunningCommand, age_s: float
    ) -> None:
        attempt = HeldAttempt(order.execution_id, order.attempt)
        began_us = self._clock.monotonic_us() - round(age_s * 1e6)
        try:
            ran = await run(order, running.log, lambda: running.lease_end)
        except LeftToSuccessor:
            self._left += 1
        except asyncio.CancelledError:
            log.info("command terminated", run=attempt.execution_id)
            if running.is_ending:  # a cancelled run stays open until this is reported
                tail = running.log.tail if order.stores_log else b""
                ran = Ran(began=True, error="terminated", output=_text(tail))
                report = await running.log.finish()
                self._record_result(attempt, began_us, structs.replace(ran, report=report))
        except Exception as error:
            secrets = order.redacted_texts
            log_exception("failed to run a command", error, secrets, run=attempt.execution_id)
            reason = redact(f"{type(error).__name__}: {error}", secrets)
            self._record_result(attempt, began_us, Ran(began=False, error=reason))
        else:
            # The output is redacted as it is read. The node does not redact a worker's report.
            reason = redact(ran.error, order.redacted_texts)
            self._record_result(attempt, began_us, structs.replace(ran, error=reason))
            if ran.written and order.options.get("sendmail"):
                await asyncio.to_thread(mail_output, order, ran, self._logs)
        finally:
            if self._backlog and running.log.has_lacked_space:
                self._backlog.note_incomplete()
            del self._running[attempt]
            self._freed.set()

    def _record_result(self, attempt: HeldAttempt, began_us: int, ran: Ran) -> None:
        took_us = self._clock.monotonic_us() - began_us
        self._journal.add(FinishedCommand(attempt.execution_id, attempt.attempt, took_us, ran))
        self._ended.set()

    # ---- reporting ---------------------------------------------------------------------------

    async def _report_forever(self) -> None:
        failures, output_sent_us = 0, self._clock.monotonic_us()
        while True:
            await wait_for_event(self._ended, OUTPUT_INTERVAL_S)
            await asyncio.sleep(BATCH_DELAY_S)
            self._ended.clear()
            try:
                while len(self._journal):
                    await self._deliver()
                if self._clock.monotonic_us() - output_sent_us >= OUTPUT_INTERVAL_S * 1e6:
                    output_sent_us = self._clock.monotonic_us()
                    await self._send_output()
                failures = 0
            except (NoNodeAvailable, Denied) as error:
                if isinstance(error, Denied) and error.code not in STATE_CODES:
                    raise
                await self._back_off(failures, str(error))
                failures += 1

    async def _deliver(self) -> None:
        """Deliver the oldest results to the cluster. Results that arrive too late are dropped."""
        results = self._journal.undelivered(REPORT_MAX)
        if self._transfers and not (results := await self._transfers.uploaded(results)):
            return
        with_files = sum(1 for result in results if result.ran.has_content)
        response = await self._link.call(
            "POST",
            f"{self._path}/report",
            Report(ended=tuple(results)),
            ReportResponse,
            patience_s=with_files * PUBLISHING_FILES_S,
        )
        if response.late:
            log.info("results discarded as duplicate or reassigned", count=response.late)
        self._journal.mark_delivered(results)
        if self._transfers:
            self._transfers.forget(results)

    async def _send_output(self) -> None:
        """Report the latest output, which the state keeps for progress and for a lost attempt."""
        wrote = []
        for attempt, running in list(self._running.items())[:REPORT_MAX]:
            new_bytes = running.log.written - running.reported_bytes
            if new_bytes and running.log.has_store:
                text = _text(running.log.tail[-new_bytes:])
                wrote.append(CommandOutput(attempt.execution_id, attempt.attempt, text))
                running.reported_bytes += new_bytes
        if wrote:
            await self._link.call(
                "POST", f"{self._path}/report", Report(wrote=tuple(wrote)), ReportResponse
            )


def _cancel_once(task: asyncio.Task[None]) -> None:
    """Cancel a command's task. A second cancellation would kill it without its grace period."""
    if not task.cancelling():
        task.cancel()


def _text(output: bytes) -> str:
    return output.decode(errors="replace").replace("\x00", "\ufffd")
