"""What answers people and programs."""

from __future__ import annotations

from collections.abc import Callable

from app.api.limits.lending import TokenBorrower
from app.auth.accounts import Accounts
from app.auth.callers import Callers
from app.auth.owners import Owners
from app.auth.sessions import Sessions
from app.features.access.first_admin import FirstAdministrator
from app.features.autoscaling.keda_factory import keda_server
from app.features.collaboration.rooms import FOLDER, Rooms
from app.features.plugins.status import PluginStatusCollector
from app.features.search.embedder import Embedder
from app.features.search.finder import Finder
from app.features.webhook_studio.resend import CaptureSender
from app.features.webhook_studio.studio import Studio
from app.features.workers.reports import TargetReports
from app.node.control import Control
from app.node.datadir import ADMIN_PASSWORD
from app.node.dispatch import Sending
from app.node.planning import Planning
from app.node.reaching import Reaching
from app.node.replication import Replicated
from app.node.run_metrics import RunMetrics
from app.node.server import ApiServer
from app.node.services import Services
from app.node.task_monitor import TaskMonitor
from app.node.writes import Writing
from engine.history.sandbox.pool import SqlSandbox
from engine.raft.leadership import Leadership


class Serving:
    """See the module.

    Args:
        base: the log and its history.
        sending: what brings attempts to their targets.
        writing: the way into the log.
        planning: what a leader decides.
        reaching: what connects the cluster to others.
        leadership: of this node.
        tasks: reports failing background tasks.
        started_us: when the node started, by its clock's monotonic time.
        callers_max: connections that callers may have.
        on_over: called in any thread if the API ends though nobody stopped it.
    """

    def __init__(
        self,
        base: Replicated,
        sending: Sending,
        writing: Writing,
        planning: Planning,
        reaching: Reaching,
        *,
        leadership: Leadership,
        tasks: TaskMonitor,
        started_us: int,
        callers_max: int,
        on_over: Callable[[], None],
    ):
        config, view, clock = base.config, base.view, base.clock
        self.control = Control(
            config=config,
            tokens=base.tokens,
            started_us=started_us,
            clock=clock,
            raft=base.raft,
            view=view,
            history=base.history,
            feed=base.feed,
            worker=sending.worker,
            outbox=sending.outbox,
            scheduler=planning.scheduler,
            leadership=leadership,
            tasks=tasks,
            hold=writing.hold,
            leader_calls=base.leader_calls,
            hand_over=base.hand_over,
            keyring=base.keyring,
            audit_keeper=base.audit_keeper,
            sources=writing.sources,
            fleet=reaching.fleet,
            pull_plans=reaching.gitops.pull_plans,
            disturbed=reaching.disturbed,
            traces=sending.traces,
            scalers=reaching.scalers,
        )
        self.sessions = Sessions(base.keyring, clock)
        self.callers = Callers(config.auth, base.store, clock, self.sessions)
        self.owners = Owners(config.auth, self.callers, view, clock)
        accounts = Accounts(self.callers, base.keyring, clock)
        self.first_admin: FirstAdministrator | None = None
        if config.auth.type != "none" and not config.auth.keys:
            self.first_admin = FirstAdministrator(
                accounts,
                writing.gate.resources,
                view,
                leads=lambda: base.epoch() > 0,
                file=config.cluster.data_dir / ADMIN_PASSWORD,
                url=config.server.http.url(),
            )
        self.run_metrics = RunMetrics(
            view,
            epoch=base.epoch,
            jobs_max=config.metrics.prometheus.jobs_max,
            successes=base.queries.last_successes,
        )
        self.embedder = Embedder(config.search.model, config.cluster.data_dir / "search")
        finder = Finder(view, self.embedder.meanings)
        self.embedder.refresh = finder.refresh
        self.sandbox = SqlSandbox(base.export_dir, base.history.elsewhere)
        self._studio = Studio(
            config.cluster.data_dir,
            base.id,
            clock,
            view=view,
            keyring=base.keyring,
            peers=base.peers,
            tokens=base.tokens,
            is_known=lambda: view.applied_index >= base.history.watermark,
        )
        # Whoever asks this node has it sent by this node, whoever leads.
        self._capture_sender = CaptureSender(
            lambda on_results: sending.courier(on_results, lambda: True), clock
        )
        services = Services(
            config=config,
            clock=clock,
            callers=self.callers,
            owners=self.owners,
            accounts=accounts,
            gate=writing.gate,
            view=view,
            queries=base.queries,
            history=base.history,
            sandbox=self.sandbox,
            reporter=sending.reporter,
            live=base.live,
            run_metrics=self.run_metrics,
            sources=writing.sources,
            fleet=reaching.fleet,
            dialer=reaching.dialer,
            regions=reaching.regions,
            node=self.control,
            tasks=tasks,
            keyring=base.keyring,
            vaults=sending.vaults,
            egress=sending.egress,
            sender=sending.sender,
            desk=writing.desk,
            target_reports=TargetReports(
                writing.gate.proposer,
                base.store.view,
                sending.opener.secret,
                sending.opener.connection,
            ),
            lending=TokenBorrower(
                base.peers.urls,
                tokens=base.tokens,
                others=lambda: sum(peer.connected for peer in base.raft.status().peers),
            ),
            attempts=base.attempts,
            audit_tree=base.audit_tree,
            audit_keeper=base.audit_keeper,
            holds=base.holds,
            planner=reaching.gitops.planner,
            promoter=reaching.gitops.promoter,
            finder=finder,
            outputs=sending.outputs,
            silence=reaching.seams.silence,
            rooms=Rooms(config.cluster.data_dir / FOLDER, base.peers.urls, base.tokens, clock),
            decider=reaching.decider,
            studio=self._studio,
            capture_sender=self._capture_sender,
            modules=sending.modules,
            gathering=PluginStatusCollector(base.id, sending.plugins, base.peers.urls, base.tokens),
        )
        self.api = ApiServer(services, config, on_over, callers_max)
        self._keda = keda_server(config, self.callers, view, reaching.decider, clock)

    def start(self) -> None:
        """Listen; returns at once."""
        self._studio.store.start()
        self.api.start()
        if self._keda is not None:
            self._keda.start()

    def stop(self) -> None:
        """Finish what is under way, then close."""
        if self._keda is not None:
            self._keda.stop()
        self.api.stop()
        self._capture_sender.stop()
        self._studio.store.stop()
