"""Creates the parts of a node, starts them in order, and stops them in reverse order."""

from __future__ import annotations

import asyncio
import contextlib
import gc
from collections.abc import AsyncIterator, Iterator
from functools import partial
from typing import Final

import structlog
from msgspec import structs

from app.auth.accounts import Accounts
from app.auth.audit_events import on_forbidden
from app.auth.callers import Callers
from app.auth.owners import Owners
from app.auth.sessions import Sessions
from app.config.component_settings import job_defaults, registration
from app.config.load import Config
from app.node.api_services import create_services
from app.node.catch_up import CatchUp
from app.node.cluster_health import ClusterHealth
from app.node.context import NodeContext
from app.node.control import Control
from app.node.current_jobs import CurrentJobs
from app.node.descriptors import divide_descriptors, raise_limit
from app.node.disk_space import free_full_disk
from app.node.dispatch import Dispatch
from app.node.features import FeatureHost, set_up_features
from app.node.hang_detector import LoopBeat, ThreadWatchdog
from app.node.hooks import NodeHooks, call_all
from app.node.leader_work import LeaderWork
from app.node.member_alarms import DelayedAlarms
from app.node.preload import load_http_client
from app.node.registration import keep_registered, report_start
from app.node.replication import Replication
from app.node.server import ApiServer
from app.node.standby import StandbyGate
from app.node.task_monitor import TaskMonitor
from app.writes.gate import Gate
from engine.core.alarms import Alarm
from engine.core.clock import Clock
from engine.core.extras import missing_extra
from engine.core.memory_budget import BUDGET
from engine.core.skewed_clock import SkewedClock
from engine.core.supervisor import Supervisor, spawn
from engine.core.waiting import wait_for_event
from engine.guard.namespace_set import NamespaceSet
from engine.history.queries.events import runs_of_accepted_events
from engine.history.queries.resource_versions import resource_history
from engine.history.queries.run_contexts import contexts_of
from engine.history.queries.work import work_of
from engine.history.sandbox.pool import SqlSandbox
from engine.model.resource import CLUSTER_SETTINGS, key_of
from engine.raft.leadership import Leadership
from engine.scheduler.loop import Scheduler
from engine.state.messages.cluster import RegisterNode
from engine.state.rules.encryption import ciphertexts_of

log = structlog.get_logger(__name__)

GRACE_US: Final = 10_000_000
DRAIN_S: Final = 3.0
SETTINGS_WAIT_S: Final = 5.0
DRAIN_POLL_S: Final = 0.1


class Node:
    """One Chronos node. It must be created in the event loop in which it runs.

    Attributes:
        failed: set when the node has failed and must stop.
        skips_drain: whether a stop ends running attempts instead of waiting for them.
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
            log.warning(
                "the open file limit reduces the number of concurrent attempts",
                attempts=share.targets,
            )

        BUDGET.setting = config.cluster.memory_limit or 0
        self._replication = replication = Replication(
            config,
            clock,
            epoch=lambda: self._leadership.epoch,
            on_role=self._on_role,
            on_fatal=self._on_fatal,
            on_over=self._on_over,
        )
        self.id, self.raft, self.history = replication.id, replication.raft, replication.history
        BUDGET.held = replication.view.held_bytes
        self._hooks = NodeHooks()
        self._dispatch = dispatch = Dispatch(replication, self._hooks, share.targets)
        self._scheduler = Scheduler(
            self.id,
            replication.store,
            replication.clock,
            tick_us=config.scheduler.tick_interval_us,
            on_planned=dispatch.feed.expect,
            is_sending=lambda: dispatch.worker.is_sending,
            live_nodes=self._live_nodes,
        )
        # These three must never miss an entry, so an error in one of them stops the node.
        for essential in (replication.feed, self._scheduler, dispatch.feed):
            replication.replica.subscribe(essential.on_committed)
        self._standby = StandbyGate(config.cluster.standby)
        self.history.is_standby = lambda: self._standby.is_held
        work = LeaderWork.for_node(
            replication, dispatch, self._scheduler, self._start_leader_services
        )
        self.settings = replication.settings
        lead = self._standby.before(partial(self._lead, work))
        self._leadership = Leadership(self.id, replication.store, lead)
        self._sessions = Sessions(replication.keyring, replication.clock)
        self._catch_up = CatchUp(replication, self.supervisor)
        self._joined = asyncio.Event()
        self.raft.is_ready = self._is_ready
        self._sandbox = SqlSandbox(
            replication.export_dir,
            self.history.cold_storage,
            refresh_export=self.history.refresh_export,
        )
        self._context = self._create_context(started_us)
        services = self._context.get(create_services)
        for subscriber in (replication.live, services.run_metrics, replication.preloader):
            replication.replica.subscribe(subscriber.on_committed, contain_errors=True)
        if config.analytics.enabled and (reason := missing_extra("analytics")) is not None:
            log.warning("anomaly detection and model training are disabled", reason=reason)
        if replication.tokens or config.notifications.watcher_url:
            load_http_client()  # otherwise the first call would import it in the scheduler's loop
        set_up_features(self._context)
        self._features: FeatureHost = FeatureHost(self._context)
        self._api: ApiServer = ApiServer(services, config, self._on_over, share.callers)
        self._hang_detector = ThreadWatchdog(
            {"dispatch": lambda: dispatch.worker.iterations, "scheduler": LoopBeat(self._loop)}
        )
        self._registration = registration(config)
        self._created_us = clock.monotonic_us()

    def _create_context(self, started_us: int) -> NodeContext:
        replication, dispatch = self._replication, self._dispatch
        config, view, clock = replication.config, replication.view, replication.clock
        tasks = TaskMonitor(self.id, self.supervisor, replication.peers.members, replication.tokens)
        self._health = ClusterHealth(
            node=replication,
            tasks=tasks,
            catch_up=self._catch_up,
            standby=self._standby,
            delayed=DelayedAlarms(config.cluster.absence_alarm_us),
            certificate_expiry=lambda: self._api.tls.expiry if self._api.tls else None,
            feature_alarms=self._feature_alarms,
        )
        control = Control(
            config=config,
            tokens=replication.tokens,
            started_us=started_us,
            clock=clock,
            raft=self.raft,
            view=view,
            history=self.history,
            feed=replication.feed,
            worker=dispatch.worker,
            outbox=dispatch.outbox,
            scheduler=self._scheduler,
            leadership=self._leadership,
            tasks=tasks,
            catch_up=self._catch_up,
            health=self._health,
            hold=self._standby,
            hand_over=replication.hand_over,
            hooks=self._hooks,
        )
        callers = Callers(config.auth, replication.store, clock, self._sessions)
        return NodeContext(
            sandbox=self._sandbox,
            config=config,
            clock=clock,
            store=replication.store,
            view=view,
            history=self.history,
            keyring=replication.keyring,
            gate=self._create_gate(),
            egress=dispatch.egress,
            epoch=replication.epoch,
            is_standby=self.history.is_standby,
            peers=replication.peers,
            peer_tokens=replication.tokens,
            leader=replication.leader_calls,
            control=control,
            tasks=tasks,
            callers=callers,
            owners=Owners(config.auth, callers, view, clock),
            accounts=Accounts(callers, replication.keyring, clock),
            replication=replication,
            dispatch=dispatch,
            scheduler=self._scheduler,
            hooks=self._hooks,
        )

    def _create_gate(self) -> Gate:
        replication, queries = self._replication, self._replication.queries
        return Gate(
            replication.store,
            replication.clock,
            find_version=queries.version,
            find_execution=queries.execution,
            found_upto=self.history.written_upto,
            find_work=partial(work_of, self.history),
            find_contexts=partial(contexts_of, self.history),
            find_history=partial(resource_history, self.history),
            find_taken=partial(runs_of_accepted_events, self.history),
            find_imported=queries.find_imported,
            keyring=replication.keyring,
            defaults=job_defaults(replication.config),
            is_held=lambda: self._standby.is_held,
            on_forbidden=on_forbidden(replication.attempts.note),
            check_jobs=self._hooks.check_jobs,
            fill_template=self._hooks.fill_template_of,
            store_code=self._hooks.store_code_of,
            confirm=self._hooks.check_resources,
            confirm_deletion=self._hooks.check_deletion,
            check_holds=self._hooks.check_holds,
        )

    @contextlib.asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        """Run the node for the duration of the context. A node can be run only once.

        Raises:
            Fatal: a file of the Raft log is damaged, and there is no peer to recover it from.
        """
        # Imported objects live as long as the process. Exclude them from garbage collection before
        # Raft starts, because a full collection would block every thread for seconds on a slow
        # machine.
        gc.freeze()
        self.supervisor.activate()
        replication = self._replication
        try:
            self.history.start()
            is_restart = self.raft.status().is_voter and self.raft.status().last_log_index > 1
            self._dispatch.start()
            replication.live.start()
            await asyncio.to_thread(self.raft.start, least=self.history.watermark)
            self._tasks += self._start_tasks(is_restart=is_restart)
            self._features.enter_lifespans()
            self._api.start()
            self._hang_detector.start()
            # Any earlier, it would export an incomplete set of jobs while the log is being read.
            self.history.set_jobs_source(CurrentJobs(replication.view, replication.clock))
            log.info(
                "node started",
                node=self.id,
                http=self._registration.http_address,
                data_dir=str(self.history.data_dir.absolute()),
            )
            yield
        finally:
            log.info("node is stopping", node=self.id)
            self._hang_detector.stop()
            self.raft.withdraw_candidacy()
            if self._tasks:
                self._tasks[0].cancel()  # leadership: stop planning before the transfer
                await replication.hand_over.before_stop()
                await replication.hand_over.wait_for_recovery(self.id, self._is_idle)
                await self._drain()
            replication.live.stop()  # event streams never end, and the API waits for responses
            call_all(self._hooks.before_api_stop)
            self._api.stop()
            self._features.exit_lifespans()
            # A node whose log has failed can neither start attempts nor report results.
            grace_us = 0 if self.raft.error else GRACE_US
            await asyncio.to_thread(self._dispatch.stop, grace_us)
            if grace_us:
                self._dispatch.monitor.report_aborted()
                await self._dispatch.outbox.drain(DRAIN_S)
                with contextlib.suppress(TimeoutError):
                    await asyncio.wait_for(replication.attempts.flush(whole=True), DRAIN_S)
            await asyncio.to_thread(call_all, self._hooks.after_last_result)
            self.end_tasks()
            await asyncio.gather(*self._tasks, return_exceptions=True)
            replication.feed.stop()
            await asyncio.to_thread(self.raft.stop)
            self._sandbox.stop()
            self.history.stop()

    async def _drain(self) -> None:
        """Let running attempts finish, and terminate commands that outlast the drain timeout."""
        replication, monitor = self._replication, self._dispatch.monitor
        timeout_s = replication.config.dispatcher.commands.drain_timeout_us / 1e6
        if monitor.is_awaited:
            count = self._dispatch.worker.in_flight
            log.info("waiting for running commands and requests", count=count, timeout_s=timeout_s)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(timeout_s):
                while monitor.is_awaited and not (self.failed.is_set() or self.skips_drain):
                    await asyncio.sleep(DRAIN_POLL_S)
                    await replication.hand_over.before_stop()  # it may be elected again
        await monitor.terminate_all()

    def _start_tasks(self, *, is_restart: bool) -> list[asyncio.Task[None]]:
        """Start the tasks that every node runs, whether it leads or not; leadership first."""
        replication, dispatch = self._replication, self._dispatch
        key_usage = self._context.callers.last_use
        report = partial(
            report_start,
            replication.store,
            replication.id,
            uptime_us=lambda: replication.clock.monotonic_us() - self._created_us,
            joined=self._joined,
        )
        record_results = partial(dispatch.outbox.run, self._is_busy, self._is_sending)
        runs_commands = bool(replication.config.dispatcher.commands.modes)
        monitor = partial(dispatch.monitor.run, runs_commands=runs_commands)
        tasks = [
            spawn("leadership", self._leadership.run, is_urgent=True),
            spawn("outbox", record_results, is_urgent=True),
            spawn(
                "registration",
                partial(
                    keep_registered,
                    replication.store,
                    self._current_registration,
                    self._joined.set,
                    self._is_name_taken,
                ),
            ),
            spawn("command-monitor", monitor, is_urgent=True),
            spawn("command-leases", dispatch.monitor.renew_in_log, is_urgent=True),
            spawn("catch-up", self._catch_up.run),
            spawn(
                "keyring",
                partial(
                    replication.keyring.watch_for_missing_keys,
                    self._encrypted_values,
                    self._sessions.unread,
                ),
            ),
            spawn(
                "api-key-usage",
                partial(key_usage.run, replication.id, replication.store),
            ),
            spawn("preloader", replication.preloader.run),
            spawn("access-attempts", replication.attempts.run),
            *self._features.start_node_services(),
        ]
        if is_restart:  # a node that joins does not start the cluster
            tasks.append(spawn("start-report", report, may_return=True))
        if peers_file := replication.config.cluster.raft.peers_file:
            from app.node.peers_file import follow_peers_file

            tasks.append(spawn("peers-file", partial(follow_peers_file, peers_file, self.raft)))
        if replication.tokens:
            poll = partial(self._context.tasks.run, self._health.observe)
            tasks.append(spawn("peer-monitor", poll))
        return tasks

    def _start_leader_services(self) -> list[asyncio.Task[None]]:
        return self._features.start_leader_services()

    def _feature_alarms(self, namespaces: NamespaceSet) -> Iterator[Alarm]:
        return self._features.alarms(namespaces)

    def free_full_disk(self) -> None:
        """Delete old logs if the disk is full. It blocks, and works after a failure."""
        free_full_disk(self._dispatch.logs, self._replication.view)

    def end_tasks(self) -> None:
        """Cancel all tasks, so that the node proposes no more commands."""
        for task in self._tasks:
            task.cancel()

    async def _lead(self, work: LeaderWork, epoch: int) -> None:
        """Do a leader's work, but not just before a restart for the cluster's settings."""
        record = self._replication.view.resource(key_of(CLUSTER_SETTINGS, "", "default"))
        if record or self.settings.has_cluster_values:
            await wait_for_event(self.settings.checked, SETTINGS_WAIT_S)
        await work.run(epoch)

    def _is_name_taken(self) -> bool:
        """Return whether another member has this node's name, and may be running."""
        rivals = (peer for peer in self.raft.status().peers if peer.name == self.id)
        return any(peer.connected or not self._joined.is_set() for peer in rivals)

    def _live_nodes(self) -> tuple[str, ...]:
        own = () if self._is_idle() else (self.id,)  # a restarted node has nothing to finish
        return (*own, *self._replication.hand_over.live_peers())

    def _is_busy(self) -> bool:
        return self._dispatch.worker.is_behind or self._scheduler.is_claiming

    def _is_sending(self) -> bool:
        return self._dispatch.worker.is_sending or self._scheduler.is_claiming

    def _is_idle(self) -> bool:
        # Check in the order in which a result moves through these stages, so none is missed.
        worker = self._dispatch.worker
        return not (worker.in_flight or worker.unreported or self._dispatch.outbox.size)

    def _encrypted_values(self) -> list[str]:
        view = self._replication.view
        texts = [text for item in view.resources() for text in ciphertexts_of(item).values()]
        return texts + view.job_ciphertexts()

    # ---- called in other threads -------------------------------------------------------------

    def _is_ready(self) -> bool:
        """Return whether this node may vote. One that joins with a token must be reachable too."""
        if not (self._joined.is_set() and self._catch_up.is_complete):
            return False
        if self._context.tasks.was_polled or self.raft.status().is_voter:
            return True
        member = self.raft.membership.find(self.id)
        return member is not None and member.is_static

    def _current_registration(self) -> RegisterNode:
        """Return this node's addresses, and the certificate that its TLS files hold now."""
        tls = self._api.tls
        if tls is not None and tls.renew():
            self._replication.peers.renew()
        if tls is None:
            return self._registration
        return structs.replace(self._registration, certificate=tls.certificate)

    def _on_role(self, role: str) -> None:
        log.info("raft role", node=self.id, role=role)
        self._leadership.on_role(role)

    def _on_fatal(self, reason: str) -> None:
        log.critical("node is stopping after a fatal error", node=self.id, reason=reason)
        self._leadership.on_role("follower")
        self._loop.call_soon_threadsafe(self.failed.set)

    def _on_over(self) -> None:
        """Stop the node: the API cannot listen, or DuckDB cannot reopen its file."""
        self._loop.call_soon_threadsafe(self.failed.set)
