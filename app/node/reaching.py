"""What connects this cluster to others, to repositories and storage, and what disturbs it."""

from __future__ import annotations

import asyncio
from functools import cached_property, partial
from typing import TYPE_CHECKING

from app.features.autoscaling.applier import ScaleApplier
from app.features.autoscaling.decisions import ScaleDecider
from app.features.backups.snapshots import copy_state
from app.features.backups.writer import BackupWriter
from app.features.chaos.experiments import ExperimentRunner
from app.features.chaos.fault_coordinator import FaultCoordinator
from app.features.chaos.fault_injector import NodeFaultInjector, create_fault_hooks
from app.features.cold_storage.mover import ColdStorageManager
from app.features.fleet.enforcer import BaselineEnforcer
from app.features.fleet.observer import FleetMonitor
from app.features.fleet.states import FleetStates
from app.features.gitops.components import GitOps
from app.features.regions.coordinator import POLL_INTERVAL_S, Regions
from app.node.dispatch import Sending
from app.node.planning import Beside
from app.node.remote_clusters import ClusterConnector
from app.node.replication import Replicated
from app.node.writes import Writing
from engine.scheduler.loop import Scheduler

if TYPE_CHECKING:
    from app.features.regions.replication import RegionReplicator


class Reaching:
    """See the module.

    Args:
        base: the log and its history.
        sending: what brings attempts to their targets.
        writing: the way into the log.
        scheduler: plans the runs.

    Attributes:
        beside: runs while this node leads.
    """

    def __init__(self, base: Replicated, sending: Sending, writing: Writing, scheduler: Scheduler):
        config, node, store, clock = base.config, base.id, base.store, base.clock
        data_dir, worker = config.cluster.data_dir, sending.worker
        egress = sending.egress
        self._base, self._gate = base, writing.gate
        self.fleet = FleetStates(clock)
        self.dialer = ClusterConnector(egress)
        baselines = BaselineEnforcer(base.view, writing.gate, self.fleet, clock)
        wanted = config.dispatcher.concurrency.max_concurrent_jobs
        self.regions = Regions(
            node,
            store,
            scheduler.regions,
            self.dialer,
            base.leader_calls,
            leads=base.raft.lease_valid,
            epoch=base.epoch,
            is_claiming=lambda: scheduler.is_claiming,
            clock=clock,
            load=lambda: 100 * worker.in_flight // wanted,
            settings=config.dispatcher,
        )
        self.gitops = GitOps(
            config,
            store,
            writing.gate,
            base.history,
            epoch=base.epoch,
            clock=clock,
            egress=egress,
            folder=data_dir / "repositories",
        )
        backups = BackupWriter(
            node,
            store,
            base.history,
            base.replica.tail,
            epoch=base.epoch,
            clock=clock,
            egress=egress,
            copy_state=partial(copy_state, base.raft),
            modules=sending.plugins.files,
            folder=data_dir / "copying",
            allowed=config.cluster.backup_folders,
        )
        self.depots = ColdStorageManager(
            node,
            base.view,
            base.history,
            leads=lambda: base.epoch() > 0,
            clock=clock,
            egress=egress,
            folder=data_dir / "moving",
            allowed=config.cluster.backup_folders,
        )
        self.seams = create_fault_hooks(base.raft, base.history, base.machine_clock)
        self.disturbed = NodeFaultInjector(self.seams, clock)
        orders = FaultCoordinator(
            node,
            self.disturbed,
            raft=base.raft,
            view=base.view,
            tokens=base.tokens,
            peers=base.peers,
            clock=clock,
        )
        experiments = ExperimentRunner(
            node,
            store,
            base.history,
            epoch=base.epoch,
            clock=clock,
            disturb=worker.disturb,
            has_affected=worker.has_affected,
            orders=orders,
        )
        self.decider = ScaleDecider(base.view, base.history)
        self.scalers = ScaleApplier(base.view, self.decider, clock, make_worker=sending.courier)
        self.beside: Beside = {
            "regions": self.regions.run,
            "fleet": FleetMonitor(node, store, self.fleet, self.dialer, baselines).run,
            "region-sync": self._sync_regions,
            **self.gitops.beside,
            "backups": backups.run,
            "experiments": experiments.run,
            "autoscalers": self.scalers.run,
        }

    async def _sync_regions(self) -> None:
        """Copy edits between regions, once this cluster is one."""
        while not self._base.view.whereabouts.region:  # noqa: ASYNC110  # set in Raft's thread
            await asyncio.sleep(POLL_INTERVAL_S)
        await self._syncing.run()

    @cached_property
    def _syncing(self) -> RegionReplicator:
        from app.features.regions.previous_versions import PreviousVersionFinder
        from app.features.regions.replication import RegionReplicator

        base = self._base
        return RegionReplicator(
            base.id,
            base.store,
            self._gate,
            self.dialer,
            epoch=base.epoch,
            clock=base.clock,
            find_before=PreviousVersionFinder(base.history, base.queries),
        )
