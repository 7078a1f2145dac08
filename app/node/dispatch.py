"""What brings attempts and messages to their targets."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final

import structlog

from app.config.component_settings import http_settings, worker_limits
from app.features.notifications.excerpts import recorded_output
from app.features.notifications.sending import Sender
from app.features.plugins.catalog import modules_of
from app.features.plugins.distribution import ModuleDistributor
from app.features.plugins.hooks import Plugins
from app.features.reports.reporter import Reporter
from app.features.tracing.exporter import exporter_of
from app.features.tracing.sampling import TraceLinks, sampler_for
from app.features.workers.callbacks import SealedCallbacks
from app.node.command_monitor import CommandMonitor
from app.node.credential_resolver import CredentialResolver
from app.node.dispatch_feed import DispatchFeed
from app.node.node_protocols import node_dispatcher_factories
from app.node.replication import Replicated
from engine.dispatch.commands.leases import CommandLeases
from engine.dispatch.commands.live import LiveOutput
from engine.dispatch.outbox import Outbox
from engine.dispatch.protocols.http import HttpDispatcher
from engine.dispatch.secrets.resolver import Resolver
from engine.dispatch.worker import Worker
from engine.model.resource import PLUGIN
from engine.model.runs.execution import AttemptResult

log = structlog.get_logger(__name__)

COURIER_CONNECTIONS: Final = 200


class Sending:
    """See the module.

    Args:
        base: the log and its history.
        targets_max: connections that attempts may have.
    """

    def __init__(self, base: Replicated, targets_max: int):
        config, view = base.config, base.view
        alone = not config.cluster.raft.peers
        told = config.notifications
        if config.dispatcher.runs_commands and config.auth.type == "none":
            if config.auth.trusts_everyone:
                log.warning("every local user can run commands, as auth.trusted_users contains *")
            if not alone and not config.cluster.raft.secret:
                log.warning("every local user can reach the Raft port; set cluster.raft.secret")
        self._base = base
        self.outbox = Outbox(base.id, base.store)
        self.reporter = Reporter(base.export_dir)
        self.outputs = LiveOutput()
        self.opener = CredentialResolver(
            view,
            base.keyring,
            base.machine_clock,
            config.dispatcher.secrets,
            http_settings(config),
            base.note_use,
        )
        self.vaults = self.opener.vaults
        self.egress = self.opener.egress
        links = TraceLinks(config.traces)
        self.sender = Sender(
            view,
            base.keyring,
            told.console_url,
            told.api_url,
            base.queries.last_successes,
            lambda run: links.of(self.traces.ended.root_of(run) if self.traces else run),
            output=partial(recorded_output, base.history, view),
            egress=self.egress,
            node_url=config.server.http.url(),
        )
        api_url = told.api_url or config.server.http.url()
        self._resolver = Resolver(
            open_secret=self.opener.secret,
            open_connection=self.opener.connection,
            reach_of=view.reach,
            barred=view.barred,
            callbacks=SealedCallbacks(base.keyring, api_url),
            doubt=self.vaults.doubt,
        )
        self.plugins = Plugins(view, config.cluster.data_dir / "plugins", base.clock, base.epoch)
        self.modules = ModuleDistributor(
            self.plugins.files,
            lambda: modules_of(view.resources(PLUGIN)),
            peers=base.peers.urls,
            tokens=base.tokens,
            others=len(config.cluster.raft.peers),
            lacking=self.plugins.lacking,
            warm=self.plugins.warm,
        )
        leases = CommandLeases(expire=not alone)
        self.worker = Worker(
            limits=worker_limits(config, targets_max),
            clock=base.store.log_time,
            may_send=base.raft.lease_valid,
            on_results=self.outbox.put,
            on_held=self.outbox.put_held,
            own=node_dispatcher_factories(
                config,
                self.outputs,
                self.sender,
                self.reporter,
                alone=alone,
                leases=leases,
            ),
            resolver=self._resolver,
            weight_of=view.weight,
            between=self.plugins,
        )
        self.commands = CommandMonitor(
            base.id,
            base.store,
            leases,
            self.worker,
            self.outbox,
            leading_epoch=lambda: base.epoch() if base.raft.lease_valid() else 0,
        )
        if config.dispatcher.commands.modes:
            base.replica.subscribe(self.commands.take, contain_errors=True)
        self.traces = exporter_of(
            config.traces,
            view,
            node=base.id,
            epoch=base.epoch,
            clock=base.machine_clock,
            is_busy=lambda: self.worker.is_behind,
        )
        if self.traces is not None:
            base.replica.subscribe(self.traces.ended.take, contain_errors=True)
        self.feed = DispatchFeed(
            view,
            self.worker,
            base.epoch,
            is_chosen=sampler_for(config.traces),
            expect_secrets=self.vaults.expect,
        )

    def courier(
        self,
        on_results: Callable[[list[AttemptResult]], None],
        may_send: Callable[[], bool] | None = None,
    ) -> Worker:
        """A worker for subscriptions and the like: what these send takes no place of a job's.

        It sends only while this node leads, unless `may_send` says otherwise.
        """
        base = self._base
        return Worker(
            limits=worker_limits(base.config, COURIER_CONNECTIONS),
            clock=base.store.log_time,
            may_send=may_send or base.raft.lease_valid,
            on_results=on_results,
            own={"http": partial(HttpDispatcher, settings=http_settings(base.config))},
            resolver=self._resolver,
        )

    def start(self) -> None:
        """Send what is asked for; returns at once."""
        self.worker.start()
        if self.traces is not None:
            self.traces.start()

    def stop(self, grace_us: int) -> None:
        """End what is under way, after a time of grace; traces are still taken."""
        self.worker.stop(grace_us)
        self.plugins.stop()
        self.vaults.close()
        self.reporter.close()
