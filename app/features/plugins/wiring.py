"""Connects plugins to job validation, dispatch and the Raft log."""

from __future__ import annotations

from prometheus_client.registry import Collector

from app.features.plugins.catalog import modules_of
from app.features.plugins.distribution import ModuleDistributor
from app.features.plugins.hooks import Plugins
from app.node.context import NodeContext
from engine.model.resource import PLUGIN


def setup(node: NodeContext) -> None:
    plugins = node.get(plugin_runner)
    node.replication.replica.subscribe(plugins.on_committed, contain_errors=True)
    node.hooks.set_dispatch_hooks(plugins)
    node.hooks.job_checks.append(plugins.check)
    node.hooks.resource_checks.append(node.get(module_distributor).confirm)
    node.hooks.after_dispatch_stop.append(plugins.stop)


def plugin_runner(node: NodeContext) -> Plugins:
    return Plugins(node.view, node.data_dir / "plugins", node.clock, node.epoch)


def module_distributor(node: NodeContext) -> ModuleDistributor:
    plugins = node.get(plugin_runner)
    return ModuleDistributor(
        plugins.files,
        lambda: modules_of(node.view.resources(PLUGIN)),
        peers=node.peers.urls,
        tokens=node.peer_tokens,
        others=lambda: node.view.voter_count() - 1,
        lacking=plugins.unavailable_reason,
        warm=plugins.warm,
    )


def collector(node: NodeContext) -> Collector:
    return node.get(plugin_runner).costs
