"""The `chronos backup` and `chronos restore` commands, which work on a stopped node's files."""

from __future__ import annotations

import os
import sys
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Final

import typer

from app.cli.recovery_keys import describe_recovery_key
from app.cli.serve import ConfigFile, DataDir, configured_data_dir, report_errors
from app.cli.times import PAST_TIME, format_time
from app.features.backups.messages import StorageLocation
from app.node.datadir import KEYS, back_up, replacing_data_dir
from app.node.datadir import restore as restore_archive
from engine.core.clock import from_datetime, to_datetime
from engine.core.errors import ChronosError
from engine.core.version import VERSION
from engine.raft.membership import read_membership

if TYPE_CHECKING:
    from app.features.backups.restored_keys import KeySources

BUCKET: Final = "s3://"
KEY_VARIABLE: Final = "CHRONOS_RECOVERY_KEY"

Archive = Annotated[Path, typer.Argument(help="Path of the backup archive, a .tar.gz file.")]


def backup(
    archive: Archive,
    config: ConfigFile = None,
    data_dir: DataDir = None,
    recovery_key: Annotated[
        str,
        typer.Option(
            envvar=KEY_VARIABLE, help="An existing recovery key to use instead of a new one."
        ),
    ] = "",
) -> None:
    """Archive a stopped node's data, results and secrets into one file.

    To back up a cluster in this way, stop one of its followers.
    """
    from app.features.backups.recovery_key import RecoveryKey, seal_key_file  # slow to import

    folder = configured_data_dir(config, data_dir)
    with report_errors():
        key = RecoveryKey.parse(recovery_key) if recovery_key else RecoveryKey.generate()
        sealed = seal_key_file(folder, key.public)
        count = back_up(folder, archive, VERSION, sealed.data if sealed else b"")
    typer.echo(
        f"archived {count} files of {folder} in {archive}; it contains job data, so keep it safe"
    )
    if sealed and not recovery_key:
        typer.echo(describe_recovery_key("this archive", key.text))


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
    recovery_key: Annotated[
        str,
        typer.Option(
            envvar=KEY_VARIABLE,
            help="The backup's recovery key, which decrypts its secrets. A terminal asks for it.",
        ),
    ] = "",
    without_secrets: Annotated[
        bool,
        typer.Option("--without-secrets", help="Restore even if secrets cannot be decrypted."),
    ] = False,
) -> None:
    """Restore a data directory from a backup, after verifying all of the backup's files."""
    folder = configured_data_dir(config, data_dir)
    with report_errors():
        if new_region and take_over:
            raise ChronosError("a new region needs its own backup location: omit --take-over")
        if repeat_runs and not at:
            raise ChronosError("--repeat-runs applies to the runs after a point in time: add --at")
        keys = _key_sources(folder, recovery_key, may_lack_keys=without_secrets)
        # An online backup is a bucket or a folder, and an archive is a single file.
        is_online_backup = source.startswith(BUCKET) or Path(source).is_dir()
        if is_online_backup:
            message = _restore_online_backup(
                source,
                folder,
                at,
                chain,
                keys,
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
            manifest = restore_archive(
                Path(source), folder, replace=replace, restore_keys=keys.restore_into_archive
            )
            message = f"{len(manifest['files'])} files are in {folder}"
    typer.echo(f"{message}; start the node, and then let the others join it")


def _key_sources(folder: Path, recovery_key: str, *, may_lack_keys: bool) -> KeySources:
    from app.features.backups.recovery_key import RecoveryKey  # slow to import
    from app.features.backups.restored_keys import KeySources

    def ask() -> RecoveryKey | None:
        if not sys.stdin.isatty():
            return None
        return RecoveryKey.parse(typer.prompt("Recovery key", hide_input=True, err=True))

    return KeySources(
        key_file=folder / KEYS,
        recovery_key=RecoveryKey.parse(recovery_key) if recovery_key else None,
        ask=ask,
        may_lack_keys=may_lack_keys,
    )


def _restore_online_backup(
    source: str,
    folder: Path,
    time_text: str,
    chain: str,
    keys: KeySources,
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
            keys=keys,
            report=lambda line: typer.echo(line, err=True),
        )
        if take_over:
            storage.set_owner(Owner(read_membership(fresh / "raft").membership.cluster_id))
    return f"{folder} was restored to {format_time(to_datetime(restored.at_us))}"
