"""The parts of a node that send attempts to their targets."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final

import structlog

from app.config.component_settings import http_settings, worker_limits
from app.node.attempt_monitor import AttemptMonitor, has_fresh_lease
from app.node.callback_tokens import SealedCallbacks
from app.node.credential_resolver import CredentialResolver
from app.node.dispatch_feed import DispatchFeed
from app.node.hooks import NodeHooks, call_all
from app.node.node_protocols import node_dispatcher_factories
from app.node.replication import Replication
from app.node.sensitive_requests import protected_result
from engine.core.ids import JobId
from engine.dispatch.commands.leases import CommandLeases
from engine.dispatch.outbox import Outbox
from engine.dispatch.protocols.http import HttpDispatcher
from engine.dispatch.secrets.resolver import Resolver
from engine.dispatch.worker import Worker
from engine.files.store import ContentStore
from engine.logs.store import COMPARED_RUNS, FOLDER, LogId, LogStore
from engine.model.allowed_machines import node_refusal
from engine.model.runs.execution import AttemptResult

log = structlog.get_logger(__name__)

EXTRA_WORKER_CONNECTIONS: Final = 200


class Dispatch:
    """The dispatch worker, with the credentials that attempts use.

    Args:
        targets_max: the maximum number of connections that attempts may hold.
    """

    def __init__(self, replication: Replication, hooks: NodeHooks, targets_max: int):
        config, view = replication.config, replication.view
        is_open = config.auth.type == "none" and config.auth.trusts_everyone
        if config.dispatcher.runs_commands and is_open:
            log.warning("every local user can run commands, as auth.trusted_users contains *")
        self._replication = replication
        self._hooks = hooks
        self.outbox = Outbox(replication.id, replication.store)
        self.logs = LogStore(
            config.cluster.data_dir / FOLDER,
            replication.machine_clock,
            config.history.logs.size_max,
            config.history.logs.disk_max,
        )
        self.logs.successes_of = partial(_successful_logs, replication)
        self.contents = ContentStore(config.cluster.data_dir, replication.machine_clock)
        self.opener = CredentialResolver(
            view,
            replication.keyring,
            replication.machine_clock,
            config.dispatcher.secrets,
            http_settings(config),
            replication.note_use,
            config.dispatcher.node_identity.policy(),
        )
        self.vaults = self.opener.vaults
        self.egress = self.opener.egress
        api_url = config.notifications.api_url or config.server.http.url()
        self._resolver = Resolver(
            open_secret=self.opener.secret,
            open_connection=self.opener.connection,
            cloud_login=self.opener.cloud_login,
            reach_of=self.opener.reach,
            residency_violation=view.residency_violation,
            machine_refusal=lambda spec: node_refusal(spec, view.resource),
            callbacks=SealedCallbacks(replication.keyring, api_url),
            report_rejection=self.vaults.report_rejection,
            protect_result=partial(protected_result, view),
        )
        leases = CommandLeases(expire=lambda: not replication.is_alone())
        hooks.protocols |= node_dispatcher_factories(
            config,
            alone=replication.is_alone,
            leases=leases,
            egress_of=self._resolver.egress_of,
            files=hooks.find_cluster_files,
        )
        self.worker = Worker(
            limits=worker_limits(config, targets_max, self.logs),
            clock=replication.store.log_time,
            may_send=replication.raft.lease_valid,
            on_results=self.outbox.put,
            on_held=self.outbox.put_held,
            on_unsent=self.outbox.put_unsent,
            is_leased=partial(has_fresh_lease, replication.store),
            own=hooks.protocols,
            resolver=self._resolver,
            weight_of=view.weight,
            between=hooks,
        )
        self.feed = DispatchFeed(
            view,
            self.worker,
            replication.epoch,
            expect_secrets=self.vaults.expect,
            on_unsent=self.outbox.put_unsent,
        )
        self.monitor = AttemptMonitor(
            replication.id,
            replication.store,
            leases,
            self.worker,
            self.outbox,
            leading_epoch=lambda: replication.epoch() if replication.raft.lease_valid() else 0,
            stop_sessions=self.feed.poll_accepted,
        )
        replication.replica.subscribe(self.monitor.on_committed, contain_errors=True)
        replication.restore_listeners.append(self.monitor.on_restore)

    def create_worker(
        self,
        on_results: Callable[[list[AttemptResult]], None],
        may_send: Callable[[], bool] | None = None,
    ) -> Worker:
        """Create a separate dispatch worker, so event deliveries and the like take no job slots.

        It sends only while this node is the leader, unless `may_send` is given.
        """
        replication = self._replication
        return Worker(
            limits=worker_limits(replication.config, EXTRA_WORKER_CONNECTIONS),
            clock=replication.store.log_time,
            may_send=may_send or replication.raft.lease_valid,
            on_results=on_results,
            own={"http": partial(HttpDispatcher, settings=http_settings(replication.config))},
            resolver=self._resolver,
        )

    def start(self) -> None:
        self.worker.start()
        call_all(self._hooks.after_dispatch_start)

    def stop(self, grace_us: int) -> None:
        """Stop sending, and cancel the attempts that outlast the grace period."""
        self.worker.stop(grace_us)
        call_all(self._hooks.after_dispatch_stop)
        self.opener.close()


def _successful_logs(replication: Replication, job_id: JobId) -> list[LogId]:
    runs, _, _ = replication.queries.executions(
        job_id=job_id, status="success", limit=COMPARED_RUNS
    )
    return [LogId(run["id"], run["attempts"]) for run in runs if run["attempts"]]
