"""Creates the background task that polls the clusters of the fleet."""

from __future__ import annotations

from app.features.fleet.enforcer import BaselineEnforcer
from app.features.fleet.observer import FleetMonitor
from app.features.fleet.states import fleet_states
from app.node.context import NodeContext
from app.node.remote_clusters import cluster_connector


def fleet_monitor(node: NodeContext) -> FleetMonitor:
    states = node.get(fleet_states)
    enforcer = BaselineEnforcer(node.view, node.gate, states, node.clock)
    return FleetMonitor(node.id, node.store, states, node.get(cluster_connector), enforcer)
