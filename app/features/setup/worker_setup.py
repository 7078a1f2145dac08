"""Prepares a worker's data directory for `chronos join`."""

from __future__ import annotations

from pathlib import Path

import typer

from app.auth.keys import digest, new_key_secret
from app.config import generated
from app.config.environment import machine_name
from app.config.generated import COMMAND_MODES, nested, read_generated, write_generated
from app.config.load import load_config
from app.features.setup.client import own_authority, request_join
from app.features.setup.protocol import SetupError, Token
from app.features.workers.agent.journal import Journal
from app.features.workers.agent_cli import parse_labels
from app.node import datadir


def join_worker(
    token: Token,
    data_dir: Path,
    *,
    config: Path | None,
    name: str | None,
    labels: list[str] | None,
    commands: str | None,
    replace: bool,
) -> None:
    """Get an API key unless this token already gave one, and store the worker's options."""
    worker = read_generated(data_dir / generated.WORKER)
    settings = read_generated(data_dir / generated.SETTINGS)
    if (data_dir / "raft").exists() or "cluster.node_id" in settings:
        raise SetupError(f"{data_dir} belongs to a node; choose another with --data-dir")
    has_other_data = worker.get("cluster_id", token.cluster_id) != token.cluster_id
    if has_other_data and not replace:
        raise SetupError(
            f"{data_dir} holds the data of another cluster; choose another directory with "
            "--data-dir, or set that data aside with --replace"
        )
    allowed = load_config(
        config, nested({COMMAND_MODES: commands}), generated={COMMAND_MODES: "host"} | settings
    )
    parse_labels(labels or [])
    name = name or worker.get("name") or machine_name()
    Journal(data_dir).close()  # fails if the directory is unwritable or in use
    if worker.get("token_name") != token.name:
        key, authority = new_key_secret(), own_authority(request_join(token))
        replace = replace or name == worker.get("name")
        response = request_join(token, name=name, key_hash=digest(key), replace=replace)
        if has_other_data:
            typer.echo(
                f"chronos: the previous data is now in {datadir.set_aside(data_dir)}", err=True
            )
        if certificates := response.ca_certificate or authority:
            write_generated(data_dir / generated.CA_CERTIFICATE, certificates)
        worker |= {
            "cluster_id": token.cluster_id,
            "token_name": token.name,
            "urls": response.urls,
            "api_key": key,
        }
    worker |= {"name": name, "labels": labels or worker.get("labels")}
    settings[COMMAND_MODES] = allowed.dispatcher.commands.modes
    write_generated(data_dir / generated.SETTINGS, settings)
    write_generated(data_dir / generated.WORKER, worker)
