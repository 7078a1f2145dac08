"""`chronos`: run a node, check its settings, print its API document.

Flags alone (`python -m app.cli.serve --data-dir D`) mean `serve`.
"""

from __future__ import annotations

import contextlib
import gc
import json
import os
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Annotated, Any, Final

import typer
import yaml

from app.cli.cluster import cluster
from app.cli.console import console
from app.cli.version import VersionOption
from app.cli.worker import worker
from app.config import FOREVER, Config, load_config
from app.datadir import KEYS, DataDirTaken, back_up, placed
from app.datadir import restore as restore_archive
from engine.core.clock import SystemClock, rfc3339
from engine.core.errors import ChronosError, InvalidDocument
from engine.core.version import VERSION
from engine.timing.moments import parse_moment

app = typer.Typer(
    name="chronos",
    help="A node of a Chronos cluster.",
    no_args_is_help=True,
    add_completion=False,
    pretty_exceptions_enable=False,
)
app.command()(console)
app.command()(cluster)
app.command()(worker)

OK: Final = 0
REFUSED: Final = 1
WRONG_USAGE: Final = 2
SECRETS: Final = ("secret", "previous_secret", "client_secret", "key")
SHOWN_INSTEAD: Final = "***"
BUCKET: Final = "s3://"

Archive = Annotated[Path, typer.Argument(help="The backup, a .tar.gz file.")]
ConfigFile = Annotated[Path | None, typer.Option("--config", help="A YAML file of settings.")]
NodeId = Annotated[str | None, typer.Option("--node-id", help="cluster.node_id")]
DataDir = Annotated[Path | None, typer.Option("--data-dir", help="cluster.data_dir")]
Http = Annotated[str | None, typer.Option("--http", help="server.http.address")]
Raft = Annotated[str | None, typer.Option("--raft", help="cluster.raft.address")]
Peer = Annotated[
    list[str] | None, typer.Option("--peer", help="Another node's Raft address; once for each.")
]
LogLevel = Annotated[str | None, typer.Option("--log-level", help="logging.level")]
Held = Annotated[
    bool,
    typer.Option(
        "--held",
        help="Answer, and run no job until released, as to look at a restored backup; "
        "the node stands by itself, whatever peers the settings name.",
    ),
]


@app.callback()
def root(version: VersionOption = False) -> None:
    """A node of a Chronos cluster."""


@app.command()
def serve(
    config: ConfigFile = None,
    node_id: NodeId = None,
    data_dir: DataDir = None,
    http: Http = None,
    raft: Raft = None,
    peer: Peer = None,
    log_level: LogLevel = None,
    held: Held = False,
) -> None:
    """Run one node until it is told to stop by SIGTERM or SIGINT."""
    flags = _flags(node_id, data_dir, http, raft, peer, log_level)
    if held:
        cluster = flags.setdefault("cluster", {})
        cluster["held"] = True
        cluster.setdefault("raft", {})["peers"] = []
    settings = _load(config, flags)
    # The node pulls in everything; checking settings should not. These objects live as long as the
    # process, and looking for garbage among them would take a quarter of the start-up time.
    gc.disable()
    from app.observe.logs import set_up_logging
    from app.process import serve as run_node

    gc.freeze()
    gc.enable()

    with refusals():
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
    """Check the settings and print what would be in force, secrets hidden."""
    settings = _load(config, _flags(node_id, data_dir, http, raft, peer, log_level))
    document = settings.model_dump(mode="json")
    sys.stdout.write(yaml.safe_dump(shown(document), sort_keys=False))


@app.command()
def backup(archive: Archive, config: ConfigFile = None, data_dir: DataDir = None) -> None:
    """Write a stopped node's data directory into one file; of a cluster, stop a follower for it."""
    folder = _load(config, _flags(None, data_dir, None, None, None, None)).cluster.data_dir
    with refusals():
        count = back_up(folder, archive, VERSION)
    typer.echo(f"{count} files of {folder} are in {archive}; it holds what jobs say: keep it safe")
    if (folder / KEYS).exists():
        typer.echo(f"{KEYS} opens the secrets and is not in it: keep a copy of it elsewhere")


@app.command()
def restore(
    source: Annotated[
        str,
        typer.Argument(
            metavar="BACKUP",
            help="A .tar.gz file; or where a cluster keeps its backup, such as "
            "/mnt/backups/chronos or s3://bucket/chronos.",
        ),
    ],
    config: ConfigFile = None,
    data_dir: DataDir = None,
    at: Annotated[
        str,
        typer.Option("--at", help="As it was then, such as 2026-12-24T06:00Z; else the latest."),
    ] = "",
    replace: Annotated[bool, typer.Option("--replace", help="Data that is there may go.")] = False,
    new_region: Annotated[
        bool,
        typer.Option("--new-region", help="For a further region beside the one that was copied."),
    ] = False,
) -> None:
    """Put a backup in the place of a data directory, once every file of it was checked."""
    folder = _load(config, _flags(None, data_dir, None, None, None, None)).cluster.data_dir
    with refusals():
        if source.startswith(BUCKET) or Path(source).is_dir():
            told = _restored(source, folder, at, replace=replace, is_new_region=new_region)
        elif at:
            raise ChronosError("an archive has one moment: leave out --at")
        elif new_region:
            raise ChronosError("--new-region takes what a cluster keeps as its backup, no archive")
        else:
            manifest = restore_archive(Path(source), folder, replace=replace)
            told = f"{len(manifest['files'])} files are in {folder}"
    typer.echo(f"{told}; start the node with the same node_id")
    if not (folder / KEYS).exists():
        typer.echo(
            f"chronos: warning: {folder / KEYS} is missing, and backups do not contain it. Copy "
            "it there, or the node cannot decrypt any password, secret or channel.",
            err=True,
        )


def _restored(source: str, folder: Path, at: str, *, replace: bool, is_new_region: bool) -> str:
    """Restore what a cluster has kept, and say which moment that is."""
    from app.backups.asked import Place
    from app.backups.restoring import restore
    from app.backups.storage import Storage

    now_us = SystemClock().now_us()
    until_us = parse_moment(at, None, now_us) if at else None
    with placed(folder, replace=replace) as fresh:
        if source.startswith(BUCKET):
            # Who logs in there, AWS's own variables and files say.
            endpoint = os.environ.get("AWS_ENDPOINT_URL", "")
            place = Place(path=source.removeprefix(BUCKET).rstrip("/"), endpoint=endpoint)
        else:
            place = Place(path=str(Path(source).resolve()))
        storage = Storage(place, fresh)
        restored = restore(storage, fresh, until_us, is_new_region=is_new_region)
    return f"{folder} is as of {rfc3339(restored.at_us)}"


@contextlib.contextmanager
def refusals() -> Iterator[None]:
    """Say why it cannot be done, instead of a traceback."""
    try:
        yield
    except DataDirTaken as error:
        typer.echo(f"chronos: {error}; name another, or allow it with --replace", err=True)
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
    output: Annotated[Path | None, typer.Option("--output", help="A file; else stdout.")] = None,
) -> None:
    """Print the OpenAPI document of the REST API."""
    text = openapi_text()
    if output is None:
        sys.stdout.write(text)
        return
    with refusals():
        output.write_text(text, encoding="utf-8")


def openapi_text() -> str:
    """The document as it is checked in: keys in order of the code, two spaces, one newline."""
    from app.api.main import describe_app  # all routes, and what they need

    return json.dumps(describe_app().openapi(), indent=2, ensure_ascii=False) + "\n"


def shown(document: Any) -> Any:
    """Settings as people write them: durations as text, secrets struck out."""
    from engine.core.durations import format_duration
    from engine.model.redaction import redacted_url

    if isinstance(document, dict):
        result: dict[str, Any] = {}
        for key, value in document.items():
            if key in SECRETS and value:
                result[key] = SHOWN_INSTEAD
            elif key in ("proxy", "endpoint"):
                result[key] = redacted_url(value)
            elif key == "headers":  # some backends know a key by a name of its own
                result[key] = dict.fromkeys(value, SHOWN_INSTEAD)
            elif key.endswith("_days"):
                result[key.removesuffix("_days")] = FOREVER if value is None else f"{value}d"
            elif key.endswith("_us"):
                result[key.removesuffix("_us")] = format_duration(value)
            else:
                result[key] = shown(value)
        return result
    if isinstance(document, list):
        return [shown(item) for item in document]
    return document


def _flags(
    node_id: str | None,
    data_dir: Path | None,
    http: str | None,
    raft: str | None,
    peers: list[str] | None,
    log_level: str | None,
) -> dict[str, Any]:
    """The settings that flags name, nested like the YAML; what is not given is left out."""
    raft_settings: dict[str, Any] = {}
    if raft is not None:
        raft_settings["address"] = raft
    if peers:
        raft_settings["peers"] = peers
    cluster: dict[str, Any] = {}
    if node_id is not None:
        cluster["node_id"] = node_id
    if data_dir is not None:
        cluster["data_dir"] = str(data_dir)
    if raft_settings:
        cluster["raft"] = raft_settings
    flags: dict[str, Any] = {}
    if cluster:
        flags["cluster"] = cluster
    if http is not None:
        flags["server"] = {"http": {"address": http}}
    if log_level is not None:
        flags["logging"] = {"level": log_level}
    return flags


def _load(path: Path | None, flags: dict[str, Any]) -> Config:
    try:
        return load_config(path, flags)
    except InvalidDocument as error:
        for problem in error.problems:
            typer.echo(f"chronos: {problem}", err=True)
        raise typer.Exit(WRONG_USAGE) from None


def arguments(given: Sequence[str]) -> list[str]:
    """The arguments with `serve` put in front where flags stand alone.

    >>> arguments(["--http", "127.0.0.1:0"]), arguments(["check-config"]), arguments(["--help"])
    (['serve', '--http', '127.0.0.1:0'], ['check-config'], ['--help'])
    """
    if given and given[0].startswith("-") and given[0] not in ("--help", "-h", "--version"):
        return ["serve", *given]
    return list(given)


def main() -> None:
    """The program `chronos`."""
    app(arguments(sys.argv[1:]))


if __name__ == "__main__":
    main()
