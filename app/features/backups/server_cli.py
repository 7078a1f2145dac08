"""The `chronos backup` and `chronos restore` commands, which work on a stopped node's files."""

from __future__ import annotations

import os
from datetime import datetime
from pathlib import Path
from typing import Annotated, Final

import typer

from app.cli.serve import ConfigFile, DataDir, configured_data_dir, report_errors
from app.cli.times import PAST_TIME, format_time
from app.features.backups.messages import StorageLocation
from app.node.datadir import KEYS, back_up, replacing_data_dir
from app.node.datadir import restore as restore_archive
from engine.core.clock import from_datetime, to_datetime
from engine.core.errors import ChronosError
from engine.core.version import VERSION
from engine.raft.membership import read_membership

BUCKET: Final = "s3://"

Archive = Annotated[Path, typer.Argument(help="Path of the backup archive, a .tar.gz file.")]


def backup(archive: Archive, config: ConfigFile = None, data_dir: DataDir = None) -> None:
    """Archive a stopped node's data directory into one file.

    To back up a cluster in this way, stop one of its followers.
    """
    folder = configured_data_dir(config, data_dir)
    with report_errors():
        count = back_up(folder, archive, VERSION)
    typer.echo(
        f"archived {count} files of {folder} in {archive}; it contains job data, so keep it safe"
    )
    if (folder / KEYS).exists():
        typer.echo(
            f"{KEYS} decrypts the secrets and is not in the archive: keep a copy of it elsewhere"
        )


def restore(
    source: Annotated[
        str,
        typer.Argument(
            metavar="BACKUP",
            help=(
                "A .tar.gz archive, or the location of a cluster's online backup, such as "
                "/mnt/backups/chronos or s3://bucket/chronos."
            ),
        ),
    ],
    config: ConfigFile = None,
    data_dir: DataDir = None,
    at: Annotated[
        str,
        typer.Option(
            "--at",
            help="Point in time to restore, such as 2026-12-24T06:00Z. Defaults to the latest.",
            **PAST_TIME,
        ),
    ] = "",
    replace: Annotated[
        bool, typer.Option("--replace", help="Overwrite existing data in the data directory.")
    ] = False,
    new_region: Annotated[
        bool,
        typer.Option(
            "--new-region",
            help="Restore as an additional region alongside the cluster that was backed up.",
        ),
    ] = False,
    chain: Annotated[
        str, typer.Option(help="The chain to restore, if several clusters wrote to the location.")
    ] = "",
    take_over: Annotated[
        bool,
        typer.Option(
            "--take-over",
            help="Continue backups in this location. The original cluster stops writing to it.",
        ),
    ] = False,
    repeat_runs: Annotated[
        bool,
        typer.Option("--repeat-runs", help="Let the runs that followed the --at time run again."),
    ] = False,
) -> None:
    """Restore a data directory from a backup, after verifying all of the backup's files."""
    folder = configured_data_dir(config, data_dir)
    with report_errors():
        if new_region and take_over:
            raise ChronosError("a new region needs its own backup location: omit --take-over")
        if repeat_runs and not at:
            raise ChronosError("--repeat-runs applies to the runs after a point in time: add --at")
        # An online backup is a bucket or a folder, and an archive is a single file.
        is_online_backup = source.startswith(BUCKET) or Path(source).is_dir()
        if is_online_backup:
            message = _restore_online_backup(
                source,
                folder,
                at,
                chain,
                replace=replace,
                is_new_region=new_region,
                take_over=take_over,
                repeats_runs=repeat_runs,
            )
        elif at:
            raise ChronosError(
                "a backup archive can only be restored to the time at which it was made: omit --at"
            )
        elif new_region or chain or take_over:
            option = "--new-region" if new_region else "--chain" if chain else "--take-over"
            raise ChronosError(f"{option} requires a cluster's online backup, not an archive")
        else:
            manifest = restore_archive(Path(source), folder, replace=replace)
            message = f"{len(manifest['files'])} files are in {folder}"
    typer.echo(f"{message}; start the node, and then let the others join it")
    if not (folder / KEYS).exists():
        typer.echo(
            f"chronos: warning: {folder / KEYS} is missing, and backups do not contain it. Copy "
            "it there, or the node cannot decrypt any password, secret or channel.",
            err=True,
        )


def _restore_online_backup(
    source: str,
    folder: Path,
    time_text: str,
    chain: str,
    *,
    replace: bool,
    is_new_region: bool,
    take_over: bool,
    repeats_runs: bool,
) -> str:
    """Restore from an online backup, and return a message with the restored time."""
    from app.features.backups.ownership import Owner
    from app.features.backups.restore import restore  # imports Raft and DuckDB
    from app.features.backups.storage import Storage

    until_us = from_datetime(datetime.fromisoformat(time_text)) if time_text else None
    with replacing_data_dir(folder, replace=replace) as fresh:
        if source.startswith(BUCKET):
            # Credentials come from the standard AWS environment variables and files.
            endpoint = os.environ.get("AWS_ENDPOINT_URL", "")
            location = StorageLocation(
                path=source.removeprefix(BUCKET).rstrip("/"), endpoint=endpoint
            )
        else:
            location = StorageLocation(path=str(Path(source).resolve()))
        storage = Storage(location, fresh)
        restored = restore(
            storage,
            fresh,
            until_us,
            is_new_region=is_new_region,
            chain_name=chain,
            repeats_runs=repeats_runs,
            report=lambda line: typer.echo(line, err=True),
        )
        if take_over:
            storage.set_owner(Owner(read_membership(fresh / "raft").membership.cluster_id))
    return f"{folder} was restored to {format_time(to_datetime(restored.at_us))}"
