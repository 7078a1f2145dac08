"""Defaults for a systemd unit that was copied by hand, and whose configuration file lacks them.

`--service` writes the data directory to that file, so it needs none of this.
"""

from __future__ import annotations

from pathlib import Path

from app.config.environment import service_directory
from app.config.generated import SETTINGS
from app.config.load import WORKER_SECTION, read_yaml


def node_paths(config: Path | None, data_dir: Path | None) -> tuple[Path | None, Path | None]:
    """Return a node's file and data directory. One that is set up already needs no file."""
    default = service_directory()
    if data_dir or not (config and default and (default / SETTINGS).exists()):
        return config, data_dir
    if not config.exists():
        return None, default
    cluster = read_yaml(config).get("cluster")
    names_directory = isinstance(cluster, dict) and "data_dir" in cluster
    return config, None if names_directory else default


def unconfigured_worker_directory(config: Path | None) -> Path | None:
    """Return the data directory of a worker's service if the file has no section for it."""
    default = service_directory()
    if default and config and not (config.exists() and WORKER_SECTION in read_yaml(config)):
        return default
    return None
