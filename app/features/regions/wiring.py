"""Creates the region coordinator, and the metrics and alarms about regions."""

from __future__ import annotations

from collections.abc import Iterator

from app.features.regions.coordinator import Regions
from app.features.regions.health import RegionMetrics, region_alarms
from app.node.context import NodeContext
from app.node.remote_clusters import cluster_connector
from engine.core.alarms import Alarm
from engine.guard.namespace_set import NamespaceSet


def coordinator(node: NodeContext) -> Regions:
    settings, worker = node.config.dispatcher, node.dispatch.worker
    return Regions(
        node.id,
        node.store,
        node.scheduler.regions,
        node.get(cluster_connector),
        node.leader,
        leads=node.replication.raft.lease_valid,
        epoch=node.epoch,
        is_claiming=lambda: node.scheduler.is_claiming,
        clock=node.clock,
        load=lambda: 100 * worker.in_flight // settings.concurrency.max_concurrent_jobs,
        settings=settings,
    )


def collector(node: NodeContext) -> RegionMetrics:
    regions = node.get(coordinator)
    return RegionMetrics(node.view, regions.locator, node.is_leader, lambda: regions.peer)


def alarms(node: NodeContext, _namespaces: NamespaceSet) -> Iterator[Alarm]:
    router = node.scheduler.regions
    yield from region_alarms(node.view, router.peer)
    if router.peer:
        yield from node.get(coordinator).alarms()
    if router.handoffs:
        yield from router.handoffs.alarms
