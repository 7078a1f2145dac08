"""A node without Raft: the real state machine, history and REST API on an in-memory log."""

from __future__ import annotations

import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import cache, partial
from pathlib import Path
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, cast

import httpx

from app.api.main import create_app
from app.auth.accounts import Accounts
from app.auth.audit_events import AccessAuditor, on_forbidden
from app.auth.callers import Callers
from app.auth.owners import Owners
from app.auth.sessions import Sessions
from app.config.component_settings import http_settings, retention
from app.config.load import Config, load_config
from app.features.audit.wiring import audit_verifier, legal_holds
from app.features.notifications.wiring import sender
from app.features.plugins.wiring import module_distributor, plugin_runner
from app.features.webhook_studio.wiring import capture_sender, request_bins
from app.node.api_services import create_services
from app.node.context import NodeContext
from app.node.credential_resolver import CredentialResolver
from app.node.datadir import KEYS
from app.node.event_stream import LiveHub
from app.node.features import set_up_features
from app.node.health import HealthProblem
from app.node.hooks import NodeHooks, call_all
from app.node.keyring import Keyring
from app.node.node_settings import NodeSettings
from app.node.peers import Peers
from app.node.task_monitor import NodeReport, TaskMonitor
from app.writes.gate import Gate
from engine.core.alarms import Alarm
from engine.core.clock import Clock, SystemClock
from engine.core.errors import NotReady
from engine.core.ids import Instant, sent_under
from engine.core.supervisor import Supervisor
from engine.core.version import VERSION
from engine.dispatch.dispatcher import WorkerLimits
from engine.dispatch.secrets.resolver import Resolver
from engine.dispatch.worker import Worker
from engine.files.store import ContentStore
from engine.history.queries.events import runs_of_accepted_events
from engine.history.queries.history import Queries
from engine.history.queries.resource_versions import resource_history
from engine.history.queries.run_contexts import contexts_of
from engine.history.queries.work import work_of
from engine.history.retention.policy import retention_of
from engine.history.sandbox.pool import SqlSandbox
from engine.logs import store as run_logs
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.raft.log_time import LogTime
from engine.raft.membership import Membership
from engine.raft.replica import Replica, Sink
from engine.scheduler.preparation import plan_preparations
from engine.scheduler.regions import RegionRouter
from engine.state.entry import Entry, encode
from engine.state.messages import Accepted, Command, Result
from engine.state.messages.cluster import ClaimLeadership
from engine.state.messages.executions import Begin, RecordExecutions, StartExecutions
from engine.state.origin import origin_of
from engine.state.view import View
from tests.kit.clocks import FixedStartClock
from tests.kit.lazy_history import LazyHistory
from tests.kit.shapes import ResponseValidator

if TYPE_CHECKING:
    from engine.raft.store import RaftStore


def _stub(**attributes: Any) -> Any:
    """Return a stand-in for a component of a node, with only the attributes that the API uses."""
    return SimpleNamespace(**attributes)


@cache
def _default_config(_environment: tuple[tuple[str, str], ...]) -> Config:
    return load_config(None, {})


class LogStore:
    """An in-memory log that applies every proposal immediately."""

    def __init__(self, replica: Replica, clock: Clock):
        self.replica = replica
        self.log_time = LogTime(clock, lambda: replica.view.now_us)
        self.index = 0
        self.is_ready = True

    @property
    def view(self) -> View:
        return self.replica.view

    def subscribe(self, sink: Sink) -> None:
        self.replica.subscribe(sink)

    def now_us(self) -> Instant:
        return self.log_time.now_us()

    async def ready(self) -> None:
        pass

    async def propose(self, command: Command, *, actor: str, request_id: str = "") -> Result:
        return self.apply(command, actor, request_id)

    def apply(self, command: Command, actor: str = "test", request_id: str = "") -> Result:
        if not self.is_ready:
            raise NotReady("no leader responded; retry after a moment")
        self.index += 1
        entry = Entry(
            at=self.now_us(),
            actor=str(actor),
            request_id=str(request_id),
            command=command,
            sent=sent_under(request_id),
            origin=origin_of(actor, command, self.view),
        )
        return self.replica.apply(self.index, encode(entry))


class ApiNode:
    """The REST API on an in-memory log, with methods that stand in for the dispatcher."""

    def __init__(self, data_dir: Path, config: Config | None = None, clock: Clock | None = None):
        self.clock = clock or SystemClock()
        settings = tuple(item for item in os.environ.items() if item[0].startswith("CHRONOS"))
        config = config or _default_config(settings)
        cluster = config.cluster.model_copy(update={"data_dir": data_dir})
        self.config = config.model_copy(update={"cluster": cluster})
        self.history = LazyHistory(data_dir, node="chronos-1", clock=self.clock)
        self.replica = Replica(watermark=lambda: self.history.watermark, on_gap=lambda *_: None)
        self.replica.subscribe(self.history.project)
        view = self.replica.view
        self.history.cluster_retention = lambda: retention_of(view.resource("retention//default"))
        self.store = LogStore(self.replica, self.clock)
        self.live = LiveHub(self.replica.view.job)
        self.replica.subscribe(self.live.on_committed)
        self.queries = Queries(self.history)
        self.sandbox = SqlSandbox(
            data_dir / "export",
            self.history.cold_storage,
            refresh_export=self.history.refresh_export,
        )
        self.transferred: list[str | None] = []
        self.is_held = False
        self.keyring = Keyring(data_dir / KEYS)
        self.attempts = AccessAuditor("chronos-1", self.store, self.clock)
        self.keyring.active_key = self.store.view.active_key
        self.keyring.on_open = self.attempts.use
        self.hooks = hooks = NodeHooks()
        self.gate = Gate(
            self.store,
            self.clock,
            find_version=self.queries.version,
            find_execution=self.queries.execution,
            found_upto=self.history.written_upto,
            find_work=partial(work_of, self.history),
            find_contexts=partial(contexts_of, self.history),
            find_history=partial(resource_history, self.history),
            find_taken=partial(runs_of_accepted_events, self.history),
            find_imported=self.queries.find_imported,
            is_held=lambda: self.is_held,
            keyring=self.keyring,
            on_forbidden=on_forbidden(self.attempts.note),
            check_jobs=hooks.check_jobs,
            fill_template=hooks.fill_template_of,
            store_code=hooks.store_code_of,
            confirm=hooks.check_resources,
            confirm_deletion=hooks.check_deletion,
            check_holds=hooks.check_holds,
        )
        view = self.store.view
        self.opener = opener = CredentialResolver(
            view,
            self.keyring,
            self.clock,
            self.config.dispatcher.secrets,
            http_settings(self.config),
            identity=self.config.dispatcher.node_identity.policy(),
        )
        self.vaults = opener.vaults
        sessions = Sessions(self.keyring, self.clock)
        callers = Callers(self.config.auth, self.store, self.clock, sessions)
        self.history.node_retention = retention(self.config)
        self.context = NodeContext(
            sandbox=self.sandbox,
            config=self.config,
            clock=self.clock,
            store=cast("RaftStore", self.store),
            view=view,
            history=self.history,
            keyring=self.keyring,
            gate=self.gate,
            egress=opener.egress,
            epoch=lambda: view.epoch,
            peers=Peers(view.members, cluster.raft.address),
            is_standby=lambda: self.is_held,
            peer_tokens=(),
            leader=_stub(is_here=True),
            control=self,
            tasks=TaskMonitor("chronos-1", Supervisor()),
            callers=callers,
            owners=Owners(self.config.auth, callers, view, self.clock),
            accounts=Accounts(callers, self.keyring, self.clock),
            replication=_stub(
                machine_clock=self.clock,
                settings=NodeSettings(self.config),
                replica=self.replica,
                queries=self.queries,
                live=self.live,
                attempts=self.attempts,
                raft=SimpleNamespace(
                    membership=Membership(),
                    lease_valid=lambda: True,
                    status=lambda: SimpleNamespace(peers=()),
                ),
            ),
            dispatch=_stub(
                vaults=self.vaults,
                opener=opener,
                logs=run_logs.LogStore(cluster.data_dir / run_logs.FOLDER, self.clock),
                contents=ContentStore(cluster.data_dir, self.clock),
                feed=SimpleNamespace(),
                worker=SimpleNamespace(in_flight=0, is_queued=lambda _: False),
                create_worker=self._make_worker,
            ),
            scheduler=_stub(
                regions=RegionRouter(view, self.clock, lambda: None), is_claiming=False
            ),
            hooks=hooks,
        )
        self.services = self.context.get(create_services)
        self.run_metrics = self.services.run_metrics
        self.replica.subscribe(self.run_metrics.on_committed)
        set_up_features(self.context)
        self.audit_verifier = self.context.get(audit_verifier)
        self.holds = self.context.get(legal_holds)
        self.sender = self.context.get(sender)
        self.plugins = self.context.get(plugin_runner)
        self.modules = self.context.get(module_distributor)
        self.app = create_app(self.services)

    def _make_worker(self, on_results, may_send=lambda: True) -> Worker:
        return Worker(
            limits=WorkerLimits(),
            clock=self.clock,
            may_send=may_send,
            on_results=on_results,
            resolver=Resolver(reach_of=self.store.view.reach),
        )

    def start(self) -> None:
        self.history.start()
        self.live.start()
        claimed = self.store.apply(ClaimLeadership(node="chronos-1", nonce="n"))
        assert isinstance(claimed, Accepted)

    def stop(self) -> None:
        self.live.stop()
        self.context.get(capture_sender).stop()
        self.context.get(request_bins).store.stop()
        call_all([*self.hooks.before_api_stop, *self.hooks.after_dispatch_stop])
        self.opener.close()
        self.sandbox.stop()
        self.history.stop()

    def begin(self, execution_id: str) -> None:
        """Start a run's pending attempt."""
        execution = self.store.view.execution(execution_id)
        assert execution is not None
        begin = Begin(execution_id, execution.attempt)
        self.store.apply(StartExecutions(epoch=self.store.view.epoch, begins=(begin,)))
        self.prepare()

    def prepare(self) -> bool:
        """Prepare and admit the runs that wait for their values. Return whether there were any."""
        view = self.store.view
        runs = [run.id for run in view.open_executions()]
        if command := plan_preparations(view, runs, epoch=view.epoch, now=self.store.now_us()):
            self.store.apply(command)
        return command is not None

    def finish(
        self,
        execution_id: str,
        outcome: AttemptOutcome = AttemptOutcome.SUCCESS,
        response: str = "",
        took_us: int = 1500,
        error: str = "",
    ) -> None:
        """Report the running attempt of an execution."""
        execution = self.store.view.execution(execution_id)
        assert execution is not None
        result = AttemptResult(
            execution_id=execution_id,
            attempt=execution.attempt,
            outcome=outcome,
            started_us=execution.attempt_started_us,
            finished_us=execution.attempt_started_us + took_us,
            status_code=200 if outcome is AttemptOutcome.SUCCESS else 500,
            error=error,
            response=response,
            trace='[["request",10,{"url":"http://x"}],["complete",1400,{}]]',
        )
        self.store.apply(RecordExecutions(results=(result,)))

    # ---- NodeControl -------------------------------------------------------------------------

    def status(self, namespaces: object = None) -> dict[str, Any]:
        return {
            "node_id": "chronos-1",
            "version": VERSION,
            "held": self.is_held,
            "is_leader": True,
            "leader": self.leader(),
            "term": 1,
            "nodes": [{"node_id": "chronos-1", "address": "127.0.0.1:7000", "role": "leader"}],
            "planning_faults": [],
            "alarms": [],
            "history": {
                "watermark": self.history.watermark,
                "lag_entries": 0,
                "rows": self.history.rows,
                "backfilling": False,
                "error": self.history.writer.write_error,
            },
        }

    def alarms(self) -> list[Alarm]:
        return []

    def probe_alarms(self) -> list[Alarm]:
        return list(self.context.keyring.alarms("chronos-1"))

    def fallback_alarms(self) -> list[Alarm]:
        return []

    def report(self) -> NodeReport:
        return NodeReport(self.context.tasks.failing_tasks())

    def is_serving(self) -> bool:
        return True

    def health_problem(self) -> HealthProblem | None:
        if self.store.is_ready:
            return None
        return HealthProblem("NO_LEADER", "chronos-1 knows no leader", "wait for a majority")

    def leader(self) -> str | None:
        return "chronos-1" if self.store.is_ready else None

    def uptime_s(self) -> float:
        return 1.0

    def clock_offset_us(self) -> int:
        return 0

    def in_flight(self) -> int:
        return 0

    def queued_attempts(self) -> int:
        return 0

    async def transfer(self, to: str | None, *, forward: bool = True) -> None:
        self.transferred.append(to)

    def release(self) -> None:
        self.is_held = False

    def gauges(self) -> dict[str, float]:
        return {"chronos_history_rows": self.history.rows}

    def history_range(self, after: int, upto: int) -> bytes:
        return self.history.export_range(after, upto)

    def export(self) -> None:
        """Export the whole history for SQL. This stops the exporter, so only one writes files."""
        self.history.open()
        exporter = self.history._exporter
        assert exporter is not None
        exporter.stop()

    def peer_tokens(self) -> tuple[str, ...]:
        return ("peer-token",)


@asynccontextmanager
async def open_api_node(
    data_dir: Path, config: Config | None = None, clock: Clock | None = None
) -> AsyncIterator[tuple[ApiNode, httpx.AsyncClient]]:
    """Yield a running in-memory node, and an in-process client for it.

    Its clock starts at a fixed date, unless another is given.
    """
    api_node = ApiNode(data_dir, config, clock or FixedStartClock())
    api_node.start()
    transport = httpx.ASGITransport(app=ResponseValidator(api_node.app))
    try:
        async with httpx.AsyncClient(transport=transport, base_url="http://127.0.0.1") as client:
            yield api_node, client
    finally:
        api_node.stop()


@asynccontextmanager
async def scratch_api_node(
    data_dir: Path, config: Config | None = None, clock: Clock | None = None
) -> AsyncIterator[tuple[ApiNode, httpx.AsyncClient]]:
    """A cheaper `open_api_node`, for a node whose files are not read after it stops."""
    async with open_api_node(data_dir, config, clock) as (api_node, client):
        yield api_node, client
        api_node.history.discard()
