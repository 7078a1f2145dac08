"""The `chronos worker` command, which runs a cluster's commands on this machine."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Annotated, Final

import typer

from app.config import data_home
from app.config.environment import client_environment, machine_name, service_directory
from app.config.generated import COMMAND_MODES, WORKER, generated_settings, nested, read_generated
from app.config.load import Config, load_config, worker_data_dir
from app.config.service_defaults import unconfigured_worker_directory
from engine.core.durations import parse_duration
from engine.core.errors import ChronosError, InvalidDocument, Problem

REFUSED: Final = 1
WRONG_USAGE: Final = 2

Labels = Annotated[
    list[str] | None,
    typer.Option(
        "--labels",
        help=(
            "Labels by which jobs select this worker, such as host=db1,region=eu. Defaults "
            "to host=HOSTNAME."
        ),
    ),
]
Nodes = Annotated[
    list[str] | None,
    typer.Option(
        "--node", help="Node URLs, repeated or separated by commas. Defaults to CHRONOS_URL."
    ),
]
DiscoverNodes = Annotated[
    bool,
    typer.Option(
        "--discover-nodes",
        help="Also use and remember the URLs that the cluster's nodes advertise.",
    ),
]
Name = Annotated[
    str | None, typer.Option("--name", help="Name of this worker. Defaults to the host name.")
]
Commands = Annotated[
    str | None,
    typer.Option(
        "--commands",
        help="How commands may run (dispatcher.commands.modes): host, sandbox or both.",
    ),
]
Users = Annotated[
    str | None,
    typer.Option(
        "--users",
        help="Users as whom commands may run (dispatcher.commands.users). * allows any user.",
    ),
]
CONCURRENCY: Final = 16
Concurrency = Annotated[
    int | None,
    typer.Option(
        "--concurrency",
        min=1,
        show_default=str(CONCURRENCY),
        help="Maximum number of commands at once. The default does not limit as_cron jobs.",
    ),
]
DataDir = Annotated[
    Path | None,
    typer.Option(
        "--data-dir",
        show_default="~/.local/share/chronos/worker",
        help="Directory in which results are stored until the cluster has received them.",
    ),
]
Grace = Annotated[
    str,
    typer.Option(
        "--grace",
        help="How long a stopping worker waits before it leaves its commands to the next one.",
    ),
]
ConfigFile = Annotated[
    Path | None,
    typer.Option("--config", help="YAML configuration file, in the same format as a node's."),
]


def worker(
    labels: Labels = None,
    node: Nodes = None,
    name: Name = None,
    commands: Commands = None,
    users: Users = None,
    concurrency: Concurrency = None,
    data_dir: DataDir = None,
    grace: Grace = "30s",
    config: ConfigFile = None,
    discover_nodes: DiscoverNodes = False,
) -> None:
    """Run a cluster's commands on this machine until SIGTERM or SIGINT is received.

    The worker authenticates with CHRONOS_API_KEY, the key in the file CHRONOS_API_KEY_FILE, or its
    client certificate. After chronos join, it needs only the same --data-dir.
    """
    try:
        flags = nested({COMMAND_MODES: commands, "dispatcher.commands.users": users})
        defaults = {}
        if data_dir is None:
            if directory := unconfigured_worker_directory(config):
                config, data_dir, defaults = None, directory, {COMMAND_MODES: "host"}
            else:
                data_dir = (
                    worker_data_dir(config)
                    or service_directory()
                    or data_home.claim_data_dir(data_home.WORKER)
                )
        stored = defaults | generated_settings(data_dir)
        allowed = load_config(config, flags, generated=stored, for_worker=True)
        joined = read_generated(data_dir / WORKER)
        url, key = client_environment()
        worker_labels = parse_labels(labels or joined.get("labels") or [])
        grace_us = parse_duration(grace, "--grace")
        _require_command_mode(allowed)
    except InvalidDocument as error:
        for problem in error.problems:
            typer.echo(f"chronos: {problem}", err=True)
        raise typer.Exit(WRONG_USAGE) from None
    # Imported late, because validating the flags does not need the code that runs commands.
    from app.features.workers.agent.main import WorkerOptions, serve
    from app.node.logs import set_up_logging

    set_up_logging(allowed.logging, data_dir)
    settings = WorkerOptions(
        name=name or joined.get("name") or machine_name(),
        labels=worker_labels or {"host": machine_name()},
        urls=node or joined.get("urls") or [url],
        discovers_nodes=discover_nodes or (bool(joined) and not node),
        api_key=joined.get("api_key") or key,
        spare_key=key,
        slots=concurrency or CONCURRENCY,
        limits_all=bool(concurrency),
        grace_s=grace_us / 1e6,
        data_dir=data_dir,
        config=allowed,
    )
    try:
        code = serve(settings)
    except (ChronosError, OSError) as error:
        typer.echo(f"chronos: {error}", err=True)
        code = REFUSED
    raise typer.Exit(code)


def _require_command_mode(config: Config) -> None:
    """Refuse to start a worker that is not allowed to run any commands.

    Raises:
        InvalidDocument: no command mode is enabled.
    """
    if not config.dispatcher.commands.modes:
        hint = "--commands host, sandbox or host,sandbox"
        raise InvalidDocument(
            [
                Problem(
                    "--commands",
                    "no command mode is enabled, so this worker could not run any commands",
                    hint,
                )
            ]
        )


def parse_labels(values: Sequence[str]) -> dict[str, str]:
    """Parse worker labels, given as comma-separated name=value pairs.

    >>> parse_labels(["host=db1,region=eu", "disk=ssd"])
    {'host': 'db1', 'region': 'eu', 'disk': 'ssd'}

    Raises:
        InvalidDocument: a label has no value.
    """
    parsed = {}
    for part in ",".join(values).split(","):
        if not part.strip():
            continue
        name, mark, value = part.strip().partition("=")
        if not (name and mark and value):
            problem = Problem(
                "--labels", f"{part[:60]!r} is not a name=value label", "such as host=db1"
            )
            raise InvalidDocument([problem])
        parsed[name] = value
    return parsed
