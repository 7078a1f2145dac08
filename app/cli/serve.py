"""The `chronos` program, which runs a node, checks its settings and prints its API spec.

If only flags are given (`python -m app.cli.serve --data-dir D`), the command is `serve`.
"""

from __future__ import annotations

import contextlib
import gc
import json
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Annotated, Any, Final

import typer
from typer.core import TyperGroup
from typer.main import get_command

from app.cli.cluster import cluster
from app.cli.console import console
from app.cli.parameters import hide_types_of_flags
from app.cli.version import VersionOption
from app.config.generated import CA_KEY, NODE_CERTIFICATE, nested
from app.config.load import FOREVER, Config, load_config
from app.config.service_defaults import node_paths
from app.feature import builtin_features, failed_parts, failure_cause
from app.node.terminal_libraries import skip_terminal_libraries
from engine.core.certificates import certificate_expiry
from engine.core.clock import SystemClock
from engine.core.errors import ChronosError, InvalidDocument


class ServerCommands(TyperGroup):
    """This module's commands, and those that features declare, which are imported on use."""

    def list_commands(self, ctx: Any) -> list[str]:
        refs = (ref for feature in builtin_features() for ref in feature.server_commands)
        return [*self.commands, *(ref.partition(":")[2] for ref in refs)]

    def get_command(self, ctx: Any, cmd_name: str) -> Any:
        if cmd_name in self.commands:
            return self.commands[cmd_name]
        for feature in builtin_features(first=cmd_name):
            for ref in feature.server_commands:
                if ref.partition(":")[2] == cmd_name:
                    wrapper = typer.Typer(add_completion=False)
                    wrapper.command()(feature.resolve(ref))
                    return get_command(wrapper)
        return None


hide_types_of_flags()
app = typer.Typer(
    cls=ServerCommands,
    name="chronos",
    help="Run and maintain a node of a Chronos cluster.",
    no_args_is_help=True,
    add_completion=False,
    pretty_exceptions_enable=False,
)
app.command()(console)
app.command()(cluster)

REFUSED: Final = 1
WRONG_USAGE: Final = 2
SECRETS: Final = ("secret", "previous_secret", "client_secret", "key")
REDACTED_VALUE: Final = "***"

ConfigFile = Annotated[
    Path | None, typer.Option("--config", help="YAML configuration file of the node.")
]
NodeId = Annotated[
    str | None, typer.Option("--node-id", help="Unique name of the node (cluster.node_id).")
]
DataDir = Annotated[
    Path | None, typer.Option("--data-dir", help="Data directory of the node (cluster.data_dir).")
]
Http = Annotated[
    str | None, typer.Option("--http", help="Address of the REST API (server.http.address).")
]
Raft = Annotated[
    str | None,
    typer.Option(
        "--raft", help="Address at which other nodes reach this node (cluster.raft.address)."
    ),
]
Peer = Annotated[
    list[str] | None,
    typer.Option("--peer", help="Raft address of another node. Repeat it for each peer."),
]
LogLevel = Annotated[
    str | None,
    typer.Option("--log-level", help="Log level (logging.level): debug, info, warning or error."),
]
Standby = Annotated[
    bool,
    typer.Option(
        "--standby",
        help=(
            "Start on standby: serve the API, but run no jobs until released, for example to "
            "inspect a restored backup. The node runs alone and ignores any configured peers."
        ),
    ),
]


@app.callback()
def root(version: VersionOption = False) -> None:
    """Run and maintain a node of a Chronos cluster."""


@app.command()
def serve(
    config: ConfigFile = None,
    node_id: NodeId = None,
    data_dir: DataDir = None,
    http: Http = None,
    raft: Raft = None,
    peer: Peer = None,
    log_level: LogLevel = None,
    standby: Standby = False,
) -> None:
    """Run one node until it receives SIGTERM or SIGINT."""
    with contextlib.suppress(InvalidDocument):  # `_load` reports it
        config, data_dir = node_paths(config, data_dir)
    flags = _flags(node_id, data_dir, http, raft, peer, log_level)
    if standby:
        cluster = flags.setdefault("cluster", {})
        cluster["standby"] = True
        cluster.setdefault("raft", {})["peers"] = []
    settings = _load(config, flags, _issue_missing_certificate, opens_data=True)
    # Import the node's many modules only here, so that checking settings stays fast. These objects
    # live as long as the process, and garbage collection among them would take a quarter of the
    # start-up time.
    gc.disable()
    skip_terminal_libraries()
    from app.node.logs import set_up_logging
    from app.node.process import serve as run_node

    gc.freeze()
    gc.enable()

    with report_errors():
        set_up_logging(settings.logging, settings.cluster.data_dir)
        raise typer.Exit(run_node(settings))


@app.command("check-config")
def check_config(
    config: ConfigFile = None,
    node_id: NodeId = None,
    data_dir: DataDir = None,
    http: Http = None,
    raft: Raft = None,
    peer: Peer = None,
    log_level: LogLevel = None,
) -> None:
    """Validate the configuration and print the effective settings, with secrets redacted."""
    import yaml

    settings = _load(config, _flags(node_id, data_dir, http, raft, peer, log_level))
    document = settings.model_dump(mode="json")
    sys.stdout.write(yaml.safe_dump(displayable_settings(document), sort_keys=False))
    if (files := settings.server.http.tls.files) and (expiry := certificate_expiry(files)):
        for alarm in expiry.alarms(settings.cluster.node_id, SystemClock().now_us()):
            typer.echo(f"chronos: warning: {alarm.message}", err=True)
    # A node would start regardless, but these sections have not been validated.
    for package, part in failed_parts():
        typer.echo(
            f"chronos: the extension {package} cannot load its {part}: "
            f"{failure_cause(package, part)}; fix or uninstall the extension",
            err=True,
        )
    if failed_parts():
        raise typer.Exit(WRONG_USAGE)


@contextlib.contextmanager
def report_errors() -> Iterator[None]:
    """Print expected errors as messages and exit, instead of showing a traceback."""
    from app.node.datadir import DataDirTaken  # imports structlog; see `skip_terminal_libraries`

    try:
        yield
    except DataDirTaken as error:
        typer.echo(
            f"chronos: {error}; choose another directory, or overwrite it with --replace", err=True
        )
    except OSError as error:
        reason = (error.strerror or str(error)).lower()
        typer.echo(f"chronos: {error.filename or 'the system'}: {reason}", err=True)
    except ChronosError as error:
        typer.echo(f"chronos: {error}", err=True)
    else:
        return
    raise typer.Exit(REFUSED)


@app.command()
def openapi(
    output: Annotated[
        Path | None, typer.Option("--output", help="File to write. Defaults to standard output.")
    ] = None,
) -> None:
    """Print the OpenAPI document of the REST API."""
    text = openapi_text()
    if output is None:
        sys.stdout.write(text)
        return
    with report_errors():
        output.write_text(text, encoding="utf-8")


def openapi_text() -> str:
    """Return the OpenAPI document as checked in: keys in code order, indented by two spaces.

    The text ends with a single newline.
    """
    from app.api.main import describe_app  # imports all routes and their dependencies

    return json.dumps(describe_app().openapi(), indent=2, ensure_ascii=False) + "\n"


def displayable_settings(document: Any) -> Any:
    """Convert settings to the form in which users write them, with secrets redacted.

    An extension's section may use any key for a value of any type, including None.
    """
    from engine.core.durations import format_duration

    if isinstance(document, dict):
        result: dict[str, Any] = {}
        for key, value in document.items():
            if key in SECRETS and value:
                result[key] = REDACTED_VALUE
            elif key in ("proxy", "endpoint"):
                result[key] = _redact_urls(value)
            elif key == "headers" and value:  # some backends expect their API key in a header
                is_mapping = isinstance(value, dict)
                result[key] = dict.fromkeys(value, REDACTED_VALUE) if is_mapping else REDACTED_VALUE
            elif key.endswith("_days"):
                result[key.removesuffix("_days")] = FOREVER if value is None else f"{value}d"
            elif key.endswith("_us") and value is None:
                result[key.removesuffix("_us")] = None
            elif key.endswith("_us") and type(value) is int and value >= 0:
                result[key.removesuffix("_us")] = format_duration(value)
            else:
                result[key] = displayable_settings(value)
        return result
    if isinstance(document, list):
        return [displayable_settings(item) for item in document]
    return document


def _redact_urls(value: Any) -> Any:
    """Redact the credentials in a URL, or in each URL of a list or a nested section."""
    from engine.model.credentials.redaction import redacted_url

    if isinstance(value, dict):
        return {key: _redact_urls(item) for key, item in displayable_settings(value).items()}
    if isinstance(value, list):
        return [_redact_urls(item) for item in value]
    return redacted_url(value) if isinstance(value, str) else value


def configured_data_dir(config: Path | None, data_dir: Path | None) -> Path:
    """Return the node's data directory, given the values of `--config` and `--data-dir`."""
    flags = _flags(None, data_dir, None, None, None, None)
    return _load(config, flags, opens_data=True).cluster.data_dir


def _flags(
    node_id: str | None,
    data_dir: Path | None,
    http: str | None,
    raft: str | None,
    peers: list[str] | None,
    log_level: str | None,
) -> dict[str, Any]:
    """Convert command-line flags to nested settings, omitting flags that were not given."""
    return nested(
        {
            "cluster.node_id": node_id,
            "cluster.data_dir": data_dir,
            "cluster.raft.address": raft,
            "cluster.raft.peers": peers or None,
            "server.http.address": http,
            "logging.level": log_level,
        }
    )


def _issue_missing_certificate(config: Config) -> None:
    path = config.cluster.data_dir / NODE_CERTIFICATE
    with report_errors():
        is_missing = config.server.http.tls.cert_file == path and not path.exists()
        if is_missing and (config.cluster.data_dir / CA_KEY).exists():
            from app.config.certificates import renew_certificate  # slow to import

            renew_certificate(config)


def _load(
    path: Path | None,
    flags: Mapping[str, Any],
    prepare: Callable[[Config], None] | None = None,
    *,
    opens_data: bool = False,
) -> Config:
    try:
        return load_config(path, flags, prepare=prepare, opens_data=opens_data)
    except InvalidDocument as error:
        for problem in error.problems:
            typer.echo(f"chronos: {problem}", err=True)
        raise typer.Exit(WRONG_USAGE) from None


def arguments(given: Sequence[str]) -> list[str]:
    """Prepend `serve` to the command-line arguments if they start with a flag.

    >>> arguments(["--http", "127.0.0.1:0"]), arguments(["check-config"]), arguments(["--help"])
    (['serve', '--http', '127.0.0.1:0'], ['check-config'], ['--help'])
    """
    if given and given[0].startswith("-") and given[0] not in ("--help", "-h", "--version"):
        return ["serve", *given]
    return list(given)


def main() -> None:
    """Run the `chronos` program."""
    app(arguments(sys.argv[1:]))


if __name__ == "__main__":
    main()
