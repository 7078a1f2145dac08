"""What connects this cluster to others, to repositories and storage, and what disturbs it."""

from __future__ import annotations

import asyncio
from functools import cached_property, partial
from typing import TYPE_CHECKING

from app.assembly.planning import Beside
from app.assembly.replicated import Replicated
from app.assembly.sending import Sending
from app.assembly.writing import Writing
from app.backups.copying import copy_state
from app.backups.keeping import BackupWriter
from app.depots.keeping import ColdStorageManager
from app.fleet.calls import ClusterConnector
from app.fleet.keeper import BaselineEnforcer
from app.fleet.observer import FleetMonitor
from app.fleet.states import FleetStates
from app.gitops.room import GitOps
from app.operate.disturbed import NodeFaultInjector, create_fault_hooks
from app.operate.experiments import ExperimentRunner
from app.operate.orders import FaultCoordinator
from app.regions.room import POLL_INTERVAL_S, Regions
from app.scaling.deciding import ScaleDecider
from app.scaling.telling import ScaleApplier
from engine.scheduler.loop import Scheduler

if TYPE_CHECKING:
    from app.regions.syncing import RegionReplicator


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
        from app.regions.before import PreviousVersionFinder
        from app.regions.syncing import RegionReplicator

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
