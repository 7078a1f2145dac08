"""What a door may touch: the gate to write, the view and the history to read, the node's status."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, Protocol

from analytics.reports.document import Report
from app.api.limits.lending import TokenBorrower
from app.auth.accounts import Accounts
from app.auth.audit_events import AccessAuditor
from app.auth.callers import Callers
from app.auth.owners import Owners
from app.config.load import Config
from app.features.audit.holds import LegalHolds
from app.features.audit.verifier import AuditVerifier
from app.features.autoscaling.decisions import ScaleDecider
from app.features.chaos.faults import Effects, FaultOrder
from app.features.collaboration.rooms import Rooms
from app.features.fleet.states import FleetStates
from app.features.gitops.preview import Planner
from app.features.gitops.promotion import Promoter
from app.features.notifications.sending import Sender
from app.features.plugins.distribution import ModuleDistributor
from app.features.plugins.status import PluginStatusCollector
from app.features.regions.coordinator import Regions
from app.features.replay.recordings import RecentRecordings
from app.features.search.finder import Finder
from app.features.triggers.metrics import SourceStates
from app.features.webhook_studio.resend import CaptureSender
from app.features.webhook_studio.studio import Studio
from app.features.workers.reports import TargetReports
from app.features.workers.worker_service import WorkerService
from app.node.event_stream import LiveHub
from app.node.health import HealthProblem
from app.node.keyring import Keyring
from app.node.remote_clusters import ClusterConnector
from app.node.run_metrics import RunMetrics
from app.node.task_monitor import TaskMonitor
from app.node.worker_tasks import RenderedReport, ReportRequest
from app.writes.gate import Gate
from engine.core.clock import Clock
from engine.core.expiring import ExpiringValue
from engine.dispatch.commands.live import LiveOutput
from engine.dispatch.egress import Egress
from engine.dispatch.vaults.vaults import Vaults
from engine.guard.access import FULL_ACCESS, Access
from engine.guard.namespace_set import EVERYWHERE, NamespaceSet
from engine.history.audit.tree import AuditTree
from engine.history.queries.history import Queries
from engine.history.readable import Readable
from engine.history.sandbox.pool import Sql
from engine.state.view import View


class Reports(Protocol):
    """Has reports written; see `Reporter`."""

    def write(self, wanted: ReportRequest) -> RenderedReport:
        """One report in one form."""
        ...

    def draw(self, report: Report, form: str) -> RenderedReport:
        """A report that was made elsewhere, in one form."""
        ...


class NodeControl(Protocol):
    """What a door may ask of the node as a whole."""

    def status(self, namespaces: NamespaceSet = EVERYWHERE) -> dict[str, Any]:
        """The cluster status, with the alarms that a reader of these namespaces may see."""
        ...

    def ailment(self) -> HealthProblem | None:
        """What keeps this node from serving; None where it knows a leader and its log moves."""
        ...

    def leader(self) -> str | None:
        """The node id of the owner of scheduling, if there is one."""
        ...

    def uptime_s(self) -> float:
        """Seconds since the node started."""
        ...

    def clock_offset_us(self) -> int:
        """How far this node's clock is ahead of the cluster's time, microseconds."""
        ...

    def in_flight(self) -> int:
        """Attempts that this node has at their targets now."""
        ...

    def queued(self) -> int:
        """Attempts that wait for a place on this node."""
        ...

    async def transfer(self, to: str | None, *, forward: bool = True) -> None:
        """Have the leader make another node the leader; best effort.

        Args:
            to: a node id; None for the most current.
            forward: ask the leader when it is not this node.

        Raises:
            Refused: the clock of that node is off the cluster's time.
            NotReady: there is no leader to ask, or it did not answer.
        """
        ...

    async def trigger_sources(self, *, forward: bool = True) -> list[dict[str, Any]]:
        """How the sources of triggers do; see `SourceStates.told`.

        Args:
            forward: ask the leader when it is not this node; only it reads them.

        Raises:
            NotReady: there is no leader to ask, or it did not answer.
        """
        ...

    async def fleet_states(self, *, forward: bool = True) -> dict[str, dict[str, Any]]:
        """How the clusters of the fleet do, by their names; as `trigger_sources`."""
        ...

    async def scaler_states(self, *, forward: bool = True) -> dict[str, dict[str, Any]]:
        """Which numbers of workers arrived, by the keys of scalers; as `trigger_sources`."""
        ...

    def obey(self, order: FaultOrder) -> None:
        """Have a fault on purpose for some seconds; see `NodeFaultInjector`.

        Raises:
            Refused: this release does not know it.
        """
        ...

    def fault_effects(self) -> Effects:
        """What this node has observed of injected faults."""
        ...

    def release(self) -> None:
        """Have a node that is held run jobs; nothing where it is not."""
        ...

    def stored(self) -> dict[str, float]:
        """What the history of this node holds, by the names of its gauges."""
        ...

    def history_range(self, after: int, upto: int, schema: int) -> bytes:
        """Rows of the log entries (after, upto], for a peer of a schema that lacks them."""
        ...

    def peer_tokens(self) -> tuple[str, ...]:
        """What a peer must show, one of them, to ask for `history_range`; none without peers."""
        ...


@dataclass(frozen=True, slots=True, kw_only=True)
class Services:
    """Handed to every route."""

    config: Config
    clock: Clock
    callers: Callers
    owners: Owners
    accounts: Accounts
    gate: Gate
    view: View
    queries: Queries
    history: Readable
    sandbox: Sql
    reporter: Reports
    live: LiveHub
    run_metrics: RunMetrics
    sources: SourceStates
    fleet: FleetStates
    dialer: ClusterConnector
    regions: Regions
    node: NodeControl
    tasks: TaskMonitor
    keyring: Keyring
    vaults: Vaults
    egress: Egress
    sender: Sender
    desk: WorkerService
    target_reports: TargetReports
    lending: TokenBorrower = field(default_factory=TokenBorrower)
    attempts: AccessAuditor
    audit_tree: AuditTree
    audit_keeper: AuditVerifier
    holds: LegalHolds
    decider: ScaleDecider
    studio: Studio
    capture_sender: CaptureSender
    modules: ModuleDistributor
    gathering: PluginStatusCollector
    planner: Planner
    promoter: Promoter
    rooms: Rooms
    finder: Finder
    recordings: RecentRecordings = field(default_factory=RecentRecordings)
    outputs: LiveOutput = field(default_factory=LiveOutput)
    silence: ExpiringValue[bool] = field(default_factory=ExpiringValue)
    access: Access = FULL_ACCESS
    """The permissions of the caller for whom these services are scoped."""
