"""The composition root: puts a node together, starts its parts in order, stops them in reverse."""

from __future__ import annotations

import asyncio
import contextlib
import gc
from collections.abc import AsyncIterator
from functools import partial
from typing import Final

import structlog
from msgspec import structs

from app.config.component_settings import registration
from app.config.load import Config
from app.features.notifications.fallback import FallbackNotifier
from app.node.api_services import Serving
from app.node.current_jobs import CurrentJobs
from app.node.descriptors import divide_descriptors, raise_limit
from app.node.dispatch import Sending
from app.node.hang_detector import LoopBeat, ThreadWatchdog
from app.node.planning import Planning
from app.node.reaching import Reaching
from app.node.registration import keep_registered, report_start
from app.node.replication import Replicated
from app.node.task_monitor import TaskMonitor
from app.node.writes import Writing
from engine.core.clock import Clock
from engine.core.skewed_clock import SkewedClock
from engine.core.supervisor import Supervisor, spawn
from engine.guard.directory import PASSWORD
from engine.raft.leadership import Leadership
from engine.state.messages.cluster import CERTIFICATE_LEVEL, RegisterNode

log = structlog.get_logger(__name__)

GRACE_US: Final = 10_000_000
DRAIN_S: Final = 3.0
DRAIN_POLL_S: Final = 0.1


class Node:
    """One node, put together in the event loop that it runs in.

    Attributes:
        failed: set once the node cannot go on.
        skips_drain: whether a stop terminates running commands instead of waiting for them.
        supervisor: runs its background tasks and threads.
    """

    def __init__(self, config: Config, machine_clock: Clock):
        clock = SkewedClock(machine_clock)
        started_us = clock.monotonic_us()
        self._loop = asyncio.get_running_loop()
        self._tasks: list[asyncio.Task[None]] = []
        self.failed = asyncio.Event()
        self.skips_drain = False
        self.supervisor = Supervisor(self._on_fatal)
        self.supervisor.activate()
        wanted = config.dispatcher.concurrency.max_concurrent_jobs
        share = divide_descriptors(raise_limit(), wanted)
        if share.targets < wanted:
            log.warning("the limit of open files bounds attempts at once", attempts=share.targets)

        self._base = base = Replicated(
            config,
            clock,
            epoch=lambda: self._leadership.epoch,
            on_role=self._on_role,
            on_fatal=self._on_fatal,
            on_over=self._on_over,
        )
        self.id, self.raft, self.history = base.id, base.raft, base.history
        self._sending = sending = Sending(base, share.targets)
        self._writing = writing = Writing(base, sending)
        self._planning = planning = Planning(
            base, sending, lambda: self._serving.control, lambda: self._serving.owners
        )
        self._reaching = reaching = Reaching(base, sending, writing, planning.scheduler)
        work = planning.work(writing.beside | reaching.beside)
        self._leadership = Leadership(base.id, base.store, writing.hold.before(work.run))
        self._monitor = TaskMonitor(base.id, self.supervisor, base.peers.members, base.tokens)
        self._serving = serving = Serving(
            base,
            sending,
            writing,
            planning,
            reaching,
            leadership=self._leadership,
            tasks=self._monitor,
            started_us=started_us,
            callers_max=share.callers,
            on_over=self._on_over,
        )
        # These three must never miss an entry, so an error in one of them stops the node.
        for essential in (base.feed, planning.scheduler, sending.feed):
            base.replica.subscribe(essential.take)
        for subscriber in (
            *(base.live, serving.run_metrics, writing.desk, sending.plugins),
            *planning.subscribers,
        ):
            base.replica.subscribe(subscriber.take, contain_errors=True)
        self._pulse = ThreadWatchdog(
            {"dispatch": lambda: sending.worker.turns, "scheduler": LoopBeat(self._loop)}
        )
        self._registration = registration(config)
        self._created_us = clock.monotonic_us()

    @contextlib.asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        """The node runs inside; once.

        Raises:
            Fatal: a file of the log is damaged, and there are no peers who have it.
        """
        # What was imported lives as long as the process. Before Raft ticks: a collection of all of
        # it would hold every thread for seconds on a slow machine.
        gc.freeze()
        self.supervisor.activate()
        base, serving = self._base, self._serving
        try:
            self.history.start()
            self._sending.start()
            base.live.start()
            await asyncio.to_thread(self.raft.start, least=self.history.watermark)
            self._tasks += self._start_tasks()
            serving.start()
            self._pulse.start()
            # Not before: it would export what is there while the state is being read.
            self.history.set_jobs_source(CurrentJobs(base.view))
            log.info("node started", node=self.id, http=self._registration.http_address)
            yield
        finally:
            log.info("node stops", node=self.id)
            self._pulse.stop()
            if self._tasks:
                self._tasks[0].cancel()  # leadership: nobody plans until the other has claimed it
                await base.hand_over.before_stop(self._is_idle)
                await self._drain_commands()
            base.live.stop()  # streams have no end of their own, and a stop waits for answers
            self._writing.desk.stop()
            serving.stop()
            # Without its log a node can neither begin nor report anything.
            grace_us = 0 if self.raft.fault else GRACE_US
            await asyncio.to_thread(self._sending.stop, grace_us)
            if grace_us:
                await self._sending.outbox.drain(DRAIN_S)
                with contextlib.suppress(TimeoutError):
                    await asyncio.wait_for(base.attempts.flush(whole=True), DRAIN_S)
            if self._sending.traces is not None:
                await asyncio.to_thread(self._sending.traces.stop)
            self.end_tasks()
            await asyncio.gather(*self._tasks, return_exceptions=True)
            base.feed.stop()
            await asyncio.to_thread(self.raft.stop)
            serving.sandbox.stop()
            self.history.stop()

    async def _drain_commands(self) -> None:
        """Let running commands finish, and terminate those that outlast the drain timeout."""
        base, commands = self._base, self._sending.commands
        timeout_s = base.config.dispatcher.commands.drain_timeout_us / 1e6
        if commands.running:
            log.info("waiting for running commands", count=commands.running, timeout_s=timeout_s)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(timeout_s):
                while commands.running and not (self.failed.is_set() or self.skips_drain):
                    await asyncio.sleep(DRAIN_POLL_S)
                    await base.hand_over.before_stop(lambda: True)  # it may be elected again
        await commands.terminate_all()

    def _start_tasks(self) -> list[asyncio.Task[None]]:
        """Start the tasks that every node runs, whether it leads or not; leadership first."""
        base, serving, sending = self._base, self._serving, self._sending
        key_usage = serving.callers.last_use
        fallback = FallbackNotifier(
            base.view, base.clock, self._monitor.alarms, sending.sender.send
        )
        joined = asyncio.Event()
        report = partial(
            report_start,
            base.store,
            base.id,
            node_count=len(base.members),
            uptime_us=lambda: base.clock.monotonic_us() - self._created_us,
            joined=joined,
        )
        tasks = [
            spawn("leadership", self._leadership.run, is_urgent=True),
            spawn("outbox", partial(sending.outbox.run, self._is_busy), is_urgent=True),
            spawn("registration", partial(keep_registered, base.store, self._reached, joined.set)),
            spawn("start-report", report, may_return=True),
            spawn("keyring", partial(base.keyring.keep_up, self._sealed, serving.sessions.unread)),
            spawn("api-key-usage", partial(key_usage.run, base.id, base.store, base.level)),
            spawn("access-attempts", base.attempts.run),
            spawn("audit", base.audit_keeper.run),
            spawn("cold-storage", self._reaching.depots.run),
            spawn("plugin-modules", sending.modules.run),
            spawn("fallback-notifier", fallback.run),
        ]
        if base.config.cluster.raft.peers:
            tasks.append(spawn("peer-monitor", self._monitor.run))
        if base.config.dispatcher.commands.modes:
            tasks.append(spawn("command-monitor", sending.commands.run, is_urgent=True))
            tasks.append(spawn("command-leases", sending.commands.renew_in_log, is_urgent=True))
        if base.config.scheduler.watched_folders or base.config.scheduler.namespace_folders:
            tasks.append(spawn("file-triggers", self._writing.new_files.run))
        if base.config.search.model:
            tasks.append(spawn("search-embeddings", serving.embedder.run))
        if serving.first_admin is not None:
            tasks.append(spawn("first-admin", serving.first_admin.run, may_return=True))
        return tasks

    def end_tasks(self) -> None:
        """Propose nothing more."""
        for task in self._tasks:
            task.cancel()

    def _is_busy(self) -> bool:
        return self._sending.worker.is_behind or self._planning.scheduler.is_claiming

    def _is_idle(self) -> bool:
        # In this order: what leaves the one is in the next by then.
        worker = self._sending.worker
        return not (worker.in_flight or worker.unreported or self._sending.outbox.size)

    def _sealed(self) -> list[str]:
        view = self._base.view
        sealed = [text for item in view.resources() for text in item.sealed.values()]
        passwords = [user.own.get(PASSWORD) for user in view.resources("user")]
        return sealed + [password for password in passwords if password]

    # ---- called in other threads -------------------------------------------------------------

    def _reached(self) -> RegisterNode:
        """How this node is reached now, with the certificate that is in its files by now."""
        tls = self._serving.api.tls
        if tls is not None and tls.renew():
            self._base.peers.renew()
        # Older nodes would drop it from their state.
        if tls is None or self._base.level() < CERTIFICATE_LEVEL:
            return self._registration
        return structs.replace(self._registration, certificate=tls.certificate)

    def _on_role(self, role: str) -> None:
        log.info("raft role", node=self.id, role=role)
        self._leadership.on_role(role)

    def _on_fatal(self, reason: str) -> None:
        log.critical("the node cannot go on", node=self.id, reason=reason)
        self._leadership.on_role("follower")
        self._loop.call_soon_threadsafe(self.failed.set)

    def _on_over(self) -> None:
        """The API cannot listen, or DuckDB cannot open its file anew in this process."""
        self._loop.call_soon_threadsafe(self.failed.set)
