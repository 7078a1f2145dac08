"""Console tab for user-supplied plugins: their hooks, latency and errors."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.console.page import Tab
from app.console.session import Console
from app.console.table import Column, by_column, static_table, value_table
from app.console.widgets.button_keys import subject_key
from app.console.widgets.format import clock, plain
from app.console.widgets.layout import empty_state, header, more_menu, section
from app.console.widgets.states import select_status
from app.features.plugins.protocol import HOOKS
from app.features.plugins.upload import upload_module

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

TAB = Tab(
    "Plugins",
    needs="plugin:read",
    keywords="webassembly wasm extension hook rust go transform validate custom metrics",
    kinds=("plugin",),
)
STATES: Final = {"on": "green", "not ready": "blue", "resting": "red", "off": "gray"}
LABELS: Final = {"on": "enabled", "resting": "suspended", "off": "disabled"}
COUNTS: Final = {"calls": "calls", "faults": "errors", "instructions": "instructions"}
LATENCIES: Final = {"mean_us": "mean", "p99_us": "99th percentile", "most_us": "maximum"}
"""The fields of a hook's costs, and the titles of their columns."""


def render(console: Console) -> None:
    data = console.client.plugins.list_states()
    with header(
        "Integrations", "modules that validate jobs and transform their requests and responses"
    ):
        if console.may("plugin:create"):
            with st.popover("Add a plugin", icon=":material/upload:"):
                _upload(console)
        more_menu({"Refresh": st.rerun}, key="plugins")
    if data["unavailable_reason"]:
        st.warning(f"Plugins cannot run on this node: {plain(data['unavailable_reason'])}")
    if data["plugins"]:
        _plugins(console, data["plugins"])
    else:
        empty_state(
            "No plugin yet",
            "Run `chronosctl config plugin new FOLDER` to create one in Rust, "
            "Go, C or AssemblyScript.",
            key="plugins",
        )
    if data["installed"]:
        with section(
            "Python extensions", "installed packages that extend this node", key="installed"
        ):
            rows = [
                (row["name"], row["adds"], row["package"], row["version"])
                for row in data["installed"]
            ]
            values = by_column(["name", "adds", "package", "version"], rows)
            static_table(values, key="extensions", noun="extension")


def _plugins(console: Console, plugins: list[types.PluginState]) -> None:
    columns: list[Column[types.PluginState]] = [
        Column(
            "Called when",
            lambda row: ", ".join(HOOKS.get(hook, hook) for hook in row["hooks"]),
            style="prose",
            is_minor=True,
        ),
        Column(
            "Calls",
            lambda row: sum(stats["calls"] for stats in row["calls"].values()),
            order=lambda row: sum(stats["calls"] for stats in row["calls"].values()),
            style="number",
        ),
        Column(
            "99th percentile",
            lambda row: _format_micros(_p99_us(row)),
            order=_p99_us,
            style="number",
            is_minor=True,
        ),
        Column(
            "Errors",
            lambda row: sum(stats["faults"] for stats in row["calls"].values()),
            order=lambda row: sum(stats["faults"] for stats in row["calls"].values()),
            style="number",
        ),
    ]
    plugin = select_status(console, "plugin", plugins, columns, STATES, labels=LABELS)
    size = f"{plugin['size'] / 1024:,.0f} KiB"
    with section(plain(plugin["name"]), f"version {plugin['version']} · {size}", key="plugin"):
        _plugin_details(console, plugin)


def _p99_us(plugin: types.PluginState) -> int:
    return max((stats["p99_us"] for stats in plugin["calls"].values()), default=0)


def _plugin_details(console: Console, plugin: types.PluginState) -> None:
    """Show a plugin's latency and custom metrics, and its on/off switch."""
    with st.container(horizontal=True, vertical_alignment="center"):
        if console.may("plugin:update"):
            _switch(console, plugin)
            with st.popover("New version", icon=":material/upload:"):
                _upload(console, plugin["name"], plugin["version"])
        console.link("Settings and versions", "resources", id=f"plugin//{plugin['name']}")
    if plugin["rests_until"]:
        until = clock(plugin["rests_until"], console.zone)
        st.warning(f"The plugin failed too often, and is not called until {until}.")
    if plugin["error"]:
        error_time = clock(plugin["error_at"], console.zone)
        st.markdown(f":red[{plain(plugin['error'])}]  \nlatest error, at {error_time}")
    if plugin["calls"]:
        costs: list[Any] = [*plugin["calls"].values()]
        values = {"when": [HOOKS.get(hook, hook) for hook in plugin["calls"]]}
        for name, title in COUNTS.items():
            values[title] = [f"{cost[name]:,.0f}" for cost in costs]
        for name, title in LATENCIES.items():
            values[title] = [f"{cost[name]:,.0f} µs" for cost in costs]
        static_table(values, key="plugin_calls", noun="hook")
        st.caption(f"Peak memory use since the nodes started: {plugin['memory'] / 2**20:.1f} MiB.")
    else:
        st.caption("The plugin has not been called since the nodes started.")
    if metrics := plugin["counts"] | plugin["gauges"]:
        values_by_name = {name.replace("_", " "): f"{value:,g}" for name, value in metrics.items()}
        value_table(values_by_name, key="plugin_metrics", noun="metric")


def _switch(console: Console, plugin: types.PluginState) -> None:
    is_on, name = plugin["state"] != "off", plugin["name"]
    key = f"plugin_{name}_{plugin['version']}"

    def switch() -> None:
        patch: types.PluginRequestPatch = {"enabled": not is_on}
        console.carry_out(
            f"switch_{key}",
            lambda key: console.client.plugins.patch(name, patch, idempotency_key=key),
            f"{name} is {'disabled' if is_on else 'enabled'}",
        )

    st.toggle("Enabled", value=is_on, key=key, on_change=switch)


def _upload(console: Console, existing_name: str = "", version: int = 0) -> None:
    """Upload a WebAssembly module, as a new plugin or as a new version of an existing one."""
    name = existing_name or st.text_input("Name", key="plugin_name")
    file = st.file_uploader(
        "WebAssembly module", type="wasm", key=f"module_{existing_name}", max_upload_size=8
    )
    if not st.button(
        "Add",
        type="primary",
        key=subject_key(f"add_{existing_name}", version),
        disabled=not (name and file),
    ):
        return
    assert file is not None

    def add(key: str) -> types.Plugin:
        module = upload_module(console.client, file.getvalue())["module"]
        if existing_name:
            return console.client.plugins.patch(name, {"module": module})
        return console.client.plugins.create({"name": name, "module": module})

    with st.spinner("Compiling the module and sending it to the nodes"):
        saved = console.carry_out(f"add_{name}_{file.file_id}", add, "Added")
    if saved is not None:
        console.go("subscriptions", tab="plugins", plugin=saved["name"])


def _format_micros(took_us: int) -> str:
    """Format a short duration in microseconds or milliseconds.

    >>> _format_micros(0), _format_micros(40), _format_micros(2500)
    ('', '40 µs', '2.5 ms')
    """
    if not took_us:
        return ""
    return f"{took_us} µs" if took_us < 1_000 else f"{took_us / 1_000:.1f} ms"
