"""The `chronosctl config plugin` commands, which manage WebAssembly plugins."""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final, cast

import typer

from app.cli.kind_options import fields_from_options, with_fields_of
from app.cli.listing import Listing, list_command
from app.cli.output import Output, OutputOption, rows, show, write
from app.cli.resources import commands_of
from app.cli.session import REFUSED, WRONG_USAGE, connected, refuse
from app.client.saving import set_resource
from app.features.plugins.upload import upload_module
from app.formats.text import read_bytes
from engine.core.durations import parse_duration
from engine.core.errors import InvalidDocument
from engine.core.extras import missing_extra
from engine.core.program import ROOT

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

EXAMPLES: Final = ROOT / "data" / "plugins"
LANGUAGES: Final = ("assemblyscript", "c", "go", "rust")
EXTENSION_COLUMNS: Final = ("name", "adds", "package", "version", "nodes", "problem")
COLUMNS: Final = ("name", "state", "hooks", "calls", "mean_us", "p99_us", "faults", "error")

app = commands_of(
    "plugin",
    "plugins",
    ("state", "hooks"),
    "Manage plugins: WebAssembly modules that validate jobs and modify their requests "
    "and responses.",
)
app.registered_commands = [command for command in app.registered_commands if command.name != "list"]
File = Annotated[
    Path, typer.Argument(metavar="FILE", help="The plugin's WebAssembly module (a .wasm file).")
]
Name = Annotated[str, typer.Argument(metavar="PLUGIN", help="Name of the plugin.")]


@app.command("list")
@list_command()
def list_plugins(listing: Listing) -> None:
    """List plugins with their status on all nodes and the time that their calls take."""
    states = listing.client.plugins.list_states()
    listing.show(states, "plugins", partial(_table, states), as_object=True)


def _table(data: types.PluginStates, plugins: list[types.PluginState]) -> Iterator[str]:
    if data["unavailable_reason"]:
        yield f"plugins cannot run on this node: {data['unavailable_reason']}"
    yield from rows([_plugin_row(plugin) for plugin in plugins], COLUMNS)
    if data["installed"]:
        yield ""
        yield "installed with Python:"
        extensions = [
            {**extension, "nodes": " ".join(extension["nodes"])} for extension in data["installed"]
        ]
        yield from rows(extensions, EXTENSION_COLUMNS)


def _plugin_row(plugin: types.PluginState) -> dict[str, Any]:
    """Summarize a plugin as one table row, adding up the statistics of its hooks."""
    hooks = plugin["calls"].values()
    calls = sum(hook["calls"] for hook in hooks)
    took = sum(hook["calls"] * hook["mean_us"] for hook in hooks)
    return {
        **plugin,
        "hooks": ", ".join(plugin["hooks"]),
        "calls": calls,
        "mean_us": round(took / calls) if calls else None,
        "p99_us": max((hook["p99_us"] for hook in hooks), default=None),
        "faults": sum(hook["faults"] for hook in hooks),
    }


@app.command()
@with_fields_of("plugin")
def add(context: typer.Context, name: Name, file: File, **given: Any) -> None:
    """Upload a module to the nodes and register it as a plugin.

    If the plugin already exists, it gets a new version, and settings that you omit stay unchanged.
    """
    with connected(context) as client:
        uploaded = upload_module(client, read_bytes(file))
        changes = fields_from_options("plugin", given) | {"module": uploaded["module"]}
        saved = set_resource(client, "plugins", name, changes)
    hooks = ", ".join(uploaded["hooks"])
    write(f"{saved['name']} is at version {saved['version']}, and called for: {hooks}")


@app.command("set")
@with_fields_of("plugin")
def set_plugin(context: typer.Context, name: Name, **given: Any) -> None:
    """Update the given settings of a plugin and leave the others unchanged."""
    with connected(context) as client:
        changes = cast("types.PluginRequestPatch", fields_from_options("plugin", given))
        saved = client.plugins.patch(name, changes)
    write(f"{saved['name']} is at version {saved['version']}")


@app.command()
def enable(context: typer.Context, name: Name) -> None:
    """Enable a plugin, so that its hooks are called."""
    _switch(context, name, enabled=True)


@app.command()
def disable(context: typer.Context, name: Name) -> None:
    """Disable a plugin without deleting it or its settings."""
    _switch(context, name, enabled=False)


def _switch(context: typer.Context, name: str, *, enabled: bool) -> None:
    with connected(context) as client:
        client.plugins.patch(name, {"enabled": enabled})
    write(f"{name} is {'on' if enabled else 'off'}")


@app.command()
def check(
    file: File,
    setting: Annotated[
        list[str] | None,
        typer.Option(metavar="NAME=TEXT", help="Setting to pass to the plugin. Can be repeated."),
    ] = None,
    grant: Annotated[
        list[str] | None, typer.Option(help="Capability to grant to the plugin: clock or random.")
    ] = None,
    timeout: Annotated[
        str, typer.Option(help="CPU time limit for each call to the plugin.")
    ] = "100ms",
    memory: Annotated[int, typer.Option(help="Memory limit for the plugin, in MiB.")] = 32,
    output: OutputOption = Output.TABLE,
) -> None:
    """Test a plugin module locally by loading it and calling its hooks with examples.

    No node is contacted. Exits with code 1 if the module has a problem.
    """
    if missing := missing_extra("plugins"):
        refuse(missing)
    from app.features.plugins import kit  # its optional dependency may be missing
    from app.features.plugins.protocol import CallLimits  # as above

    settings = {key: text for key, _, text in (pair.partition("=") for pair in setting or ())}
    try:
        timeout_ms = parse_duration(timeout, "timeout") // 1_000
        module = read_bytes(file)
    except InvalidDocument as error:
        refuse(str(error.problems[0]), WRONG_USAGE)
    terms = CallLimits(timeout_ms=timeout_ms, memory_mib=memory, grants=tuple(sorted(grant or ())))
    inspected, tried = kit.check(module, terms, settings)
    data = {
        "module": inspected.digest,
        "size": inspected.size,
        "hooks": list(inspected.hooks),
        "problems": list(inspected.problems),
        "calls": [call._asdict() for call in tried],
    }
    show(data, output, _report(data))
    if inspected.problems or any(call.fault for call in tried):
        raise typer.Exit(REFUSED)


def _report(data: dict[str, Any]) -> Iterator[str]:
    """Yield a module's problems, and the result and overhead of each of its hooks."""
    yield f"{data['size']:,} bytes, SHA-256 {data['module']}"
    yield from (f"it {text}" for text in data["problems"])
    for call in data["calls"]:
        yield ""
        yield f"{call['hook']}: {call['fault'] or 'works'}"
        yield f"  returns       {call['answer'] or 'nothing'}"
        yield f"  takes         {call['p50_us']} us, 99 % within {call['p99_us']} us"
        yield f"  first call    {call['first_us']} us"
        yield f"  instructions  {call['instructions']:,}"
        yield f"  memory        {call['memory'] / 2**20:.1f} MiB"
        if call["said"]:
            yield f"  wrote         {call['said']!r}"


@app.command()
def new(
    folder: Annotated[
        Path, typer.Argument(help="Directory to create for the plugin. It must not exist yet.")
    ],
    language: Annotated[
        str,
        typer.Option("--language", "-l", help=f"Language of the plugin: {', '.join(LANGUAGES)}."),
    ] = "rust",
) -> None:
    """Create a starter plugin: a small working example with instructions for compiling it."""
    if language not in LANGUAGES:
        refuse(
            f"there is no example in {language}; choose one of {', '.join(LANGUAGES)}", WRONG_USAGE
        )
    if folder.exists():
        refuse(f"{folder} already exists; choose another directory", WRONG_USAGE)
    shutil.copytree(EXAMPLES / language, folder)
    write(f"created a plugin in {language} at {folder}; its source explains how to compile it")
    write("then: chronosctl config plugin check FILE.wasm")
