"""Creates the components that run chaos experiments and inject their faults."""

from __future__ import annotations

from collections.abc import Iterator

from app.features.chaos.experiments import ExperimentRunner, experiment_alarms
from app.features.chaos.fault_coordinator import FaultCoordinator
from app.features.chaos.fault_injector import NodeFaultInjector, create_fault_hooks
from app.node.context import NodeContext
from engine.core.alarms import Alarm
from engine.guard.namespace_set import NamespaceSet


def fault_injector(node: NodeContext) -> NodeFaultInjector:
    replication = node.replication
    hooks = create_fault_hooks(
        replication.raft, node.history, replication.machine_clock, node.silence
    )
    return NodeFaultInjector(hooks, node.clock)


def experiment_runner(node: NodeContext) -> ExperimentRunner:
    worker = node.dispatch.worker
    coordinator = FaultCoordinator(
        node.id,
        node.get(fault_injector),
        raft=node.replication.raft,
        view=node.view,
        tokens=node.peer_tokens,
        peers=node.peers,
        clock=node.clock,
    )
    return ExperimentRunner(
        node.id,
        node.store,
        node.history,
        epoch=node.epoch,
        clock=node.clock,
        inject_faults=worker.inject_faults,
        has_affected=worker.has_affected,
        orders=coordinator,
    )


def alarms(node: NodeContext, _namespaces: NamespaceSet) -> Iterator[Alarm]:
    yield from node.get(fault_injector).alarms()
    yield from experiment_alarms(node.view)
