"""Creates the components that report the status and the resource usage of plugins."""

from __future__ import annotations

from prometheus_client.registry import Collector

from app.features.plugins.status import PluginStatusCollector
from app.node.context import NodeContext


def status_collector(node: NodeContext) -> PluginStatusCollector:
    return PluginStatusCollector(node.id, node.dispatch.plugins, node.peers.urls, node.peer_tokens)


def collector(node: NodeContext) -> Collector:
    return node.get(status_collector).costs
