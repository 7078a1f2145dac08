"""Defaults for a systemd unit that was copied by hand, and whose configuration file lacks them.

`--service` writes the data directory to that file, so it needs none of this.
"""

from __future__ import annotations

from difflib import get_close_matches
from pathlib import Path

from app.config.environment import service_directory
from app.config.generated import SETTINGS
from app.config.load import WORKER_SECTION, config_model, read_yaml
from engine.core.errors import InvalidDocument, Problem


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
    """Return the data directory of a worker's service if the file has no section for it.

    Raises:
        InvalidDocument: the name of that section is misspelled.
    """
    default = service_directory()
    if not (default and config):
        return None
    sections = read_yaml(config) if config.exists() else {}
    if WORKER_SECTION in sections:
        return None
    for name in sections.keys() - config_model().model_fields.keys():
        if get_close_matches(str(name).lower(), [WORKER_SECTION]):
            hint = f"did you mean {WORKER_SECTION}?"
            raise InvalidDocument([Problem(str(name), f"is not a section of {config}", hint)])
    return default
