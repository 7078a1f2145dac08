"""API models for plugin modules and plugin status."""

from __future__ import annotations

from app.api.envelope import ResponseModel


class PluginModule(ResponseModel):
    """A WebAssembly plugin module that was uploaded."""

    module: str
    """SHA-256 digest of the module, which plugins use to refer to it."""
    size: int
    hooks: list[str]
    """The hooks that the module implements: validate, before, request, answer or after."""


class PluginCalls(ResponseModel):
    """Call statistics of one plugin hook since the nodes started.

    Timings cover the latest 1,000 calls on each node.
    """

    calls: int
    faults: int
    mean_us: int
    p50_us: int
    p99_us: int
    most_us: int
    """Duration of the slowest recent call, in microseconds."""
    instructions: int


class PluginState(ResponseModel):
    """The status of a plugin across all nodes that responded."""

    name: str
    state: str
    """State of the plugin: on, off, not ready, or resting (suspended after errors)."""
    version: int
    hooks: list[str]
    module: str
    size: int
    ready_on: list[str]
    """The nodes on which the plugin is ready to be called."""
    calls: dict[str, PluginCalls]
    counts: dict[str, float]
    """Counter metrics that the plugin reports."""
    gauges: dict[str, float]
    """Gauge metrics that the plugin reports."""
    memory: int
    """Peak memory use of any instance of the plugin, in bytes."""
    error: str
    error_at: str | None
    rests_until: str | None


class InstalledExtension(ResponseModel):
    """An extension provided by an installed Python package."""

    name: str
    adds: str
    package: str
    version: str
    nodes: list[str]
    """The nodes on which the extension is available."""
    problem: str
    """Why the extension is unavailable on some or all nodes."""


class PluginStates(ResponseModel):
    """The status of all plugins, and the extensions installed as Python packages."""

    plugins: list[PluginState]
    total: int
    unavailable_reason: str
    """Why plugins cannot run on this node. Empty if they can."""
    installed: list[InstalledExtension]
