"""Collects the status of plugins and installed Python extensions from all nodes."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any, Final

import httpx

from app.features.plugins.hooks import Plugins
from app.features.plugins.usage import merge_usage, summarize_hook_usage
from app.features.plugins.wiring import plugin_runner
from app.node.context import NodeContext
from app.node.leader_calls import call_node
from app.writes.refused import Refused
from engine.core.extensions import installed
from engine.model.jobs.job import Document
from engine.model.kinds.plugin import PluginSpec
from engine.model.resource import Resource

if TYPE_CHECKING:
    from app.features.plugins.schemas import InstalledExtension, PluginState

PATH: Final = "/internal/plugins"
TIMEOUT_S: Final = 2.0


class PluginStatusCollector:
    """Queries all nodes for the status of their plugins.

    Args:
        node: this node's ID.
        plugins: this node's plugin runner.
        peers: returns the URLs of the other nodes.
        tokens: the tokens to try when authenticating to a peer.
    """

    def __init__(
        self, node: str, plugins: Plugins, peers: Callable[[], list[str]], tokens: Sequence[str]
    ):
        self._node = node
        self._plugins = plugins
        self._peers = peers
        self._tokens = tokens

    def local_status(self) -> Document:
        """Return this node's plugin status: ready modules, usage and installed extensions."""
        plugins = self._plugins
        modules = {plugin.spec.module for plugin in plugins.catalog.plugins}
        return {
            "node": self._node,
            "lacking": plugins.unavailable_reason,
            "ready": [digest for digest in modules if plugins.is_ready(digest)],
            "costs": plugins.costs.documents(),
            "installed": [extension._asdict() for extension in installed()],
        }

    async def all(self) -> list[Document]:
        """Return the plugin status of every node that responds, starting with this one."""
        requests = (self._fetch_status(url) for url in self._peers())
        return [self.local_status(), *filter(None, await asyncio.gather(*requests))]

    async def _fetch_status(self, url: str) -> Any:
        try:
            return await call_node(url, self._tokens, "GET", PATH, within_s=TIMEOUT_S)
        except httpx.HTTPError, Refused, ValueError:  # the node is down
            return None

    def states(self, plugins: Sequence[Resource], nodes: Sequence[Document]) -> list[PluginState]:
        """Return the cluster-wide state and usage of each plugin."""
        costs = merge_usage({node["node"]: node["costs"] for node in nodes})
        return [self._state(plugin, costs.get(plugin.name, {}), nodes) for plugin in plugins]

    def _state(self, plugin: Resource, cost: Document, nodes: Sequence[Document]) -> PluginState:
        spec = PluginSpec.model_construct(None, **plugin.body)
        ready = [node["node"] for node in nodes if spec.module in node["ready"]]
        description = self._plugins.files.description(spec.module)
        state = "on"
        if not spec.enabled:
            state = "off"
        elif cost.get("rests_until"):
            state = "resting"
        elif len(ready) < len(nodes):
            state = "not ready"
        return {
            "name": plugin.name,
            "state": state,
            "version": plugin.version,
            "hooks": list(description.hooks) if description else [],
            "module": spec.module,
            "size": description.size if description else 0,
            "ready_on": ready,
            "calls": {
                hook: summarize_hook_usage(usage) for hook, usage in cost.get("hooks", {}).items()
            },
            "counts": cost.get("counts", {}),
            "gauges": cost.get("gauges", {}),
            "memory": cost.get("memory", 0),
            "error": cost.get("fault", ""),
            "error_at": cost.get("fault_at"),
            "rests_until": cost.get("rests_until"),
        }


def merge_installed(nodes: Sequence[Document]) -> list[InstalledExtension]:
    """List the installed Python extensions, with the nodes that can use each and any error."""
    merged: dict[tuple[str, ...], InstalledExtension] = {}
    for node in nodes:
        for extension in node["installed"]:
            key = extension["adds"], extension["name"], extension["package"], extension["version"]
            entry = merged.setdefault(key, extension | {"nodes": []})
            entry["problem"] = entry["problem"] or extension["problem"]
            entry["nodes"] += [] if extension["problem"] else [node["node"]]
    return [merged[key] for key in sorted(merged)]


def status_collector(node: NodeContext) -> PluginStatusCollector:
    plugins = node.get(plugin_runner)
    return PluginStatusCollector(node.id, plugins, node.peers.urls, node.peer_tokens)
