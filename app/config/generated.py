"""The files that `chronos init` and `chronos join` generate in a data directory.

They describe the machine rather than the cluster's data, so backups leave them out and a restore
keeps them.
"""

from __future__ import annotations

import json
import os
import threading
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from engine.core.errors import InvalidDocument, Problem
from engine.core.files import open_atomically

FOLDER: Final = "setup"
SETTINGS: Final = f"{FOLDER}/settings.json"
"""The lowest layer of the settings, with dotted keys."""
WORKER: Final = f"{FOLDER}/worker.json"
"""A worker's name, labels, API key and node URLs."""
CA_CERTIFICATE: Final = f"{FOLDER}/ca.crt"
CA_KEY: Final = f"{FOLDER}/ca.key"
NODE_CERTIFICATE: Final = f"{FOLDER}/node.pem"
"""The node's certificate and key, in one file so that a renewal replaces both atomically."""
OVERRIDDEN: Final = f"{FOLDER}/overridden.json"
"""The values that cluster-wide settings replaced, which apply again if a restore undoes those."""
CERTIFICATE_KEYS: Final = ("server.http.tls.cert_file", "server.http.tls.key_file")
SECRET: Final = "cluster.raft.secret"  # a setting's name
PREVIOUS_SECRET: Final = "cluster.raft.previous_secret"
COMMAND_MODES: Final = "dispatcher.commands.modes"
_UPDATE_LOCK: Final = threading.Lock()


def read_generated(path: Path) -> dict[str, Any]:
    """Read a generated JSON file. The result is empty if there is no such file.

    Raises:
        InvalidDocument: the file is unreadable or damaged.
    """
    try:
        return dict(json.loads(path.read_bytes()))
    except (OSError, ValueError, TypeError) as error:
        # An unusable data directory is reported when it is locked.
        if isinstance(error, FileNotFoundError) or not os.path.isdir(path.parent):
            return {}
        hint = "check that it is valid JSON and belongs to this user"
        raise InvalidDocument([Problem(str(path), f"cannot be read: {error}", hint)]) from None


def write_generated(path: Path, content: str | Mapping[str, Any]) -> None:
    """Durably write text or JSON to a file that only its owner can read."""
    text = content if isinstance(content, str) else json.dumps(content, indent=2) + "\n"
    path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    temporary = path.with_suffix(f".{os.getpid()}.tmp")  # several joins can share a home folder
    with open_atomically(path, temporary=temporary, fsync=True, private=True) as file:
        file.write(text.encode())


def update_generated(data_dir: Path, changes: Mapping[str, Any]) -> bool:
    """Set generated settings, or remove them with None. Return whether any has changed."""
    with _UPDATE_LOCK:
        stored = read_generated(data_dir / SETTINGS)
        if (updated := with_changes(stored, changes)) != stored:
            write_generated(data_dir / SETTINGS, updated)
        return updated != stored


def with_changes(settings: Mapping[str, Any], changes: Mapping[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in {**settings, **changes}.items() if value is not None}


def generated_settings(data_dir: Path) -> dict[str, Any]:
    """Return a data directory's generated settings, with dotted keys."""
    settings = read_generated(data_dir / SETTINGS)
    if "cluster.node_id" in settings and (data_dir / CA_CERTIFICATE).exists():
        # These paths are not stored, because the directory may move.
        return dict.fromkeys(CERTIFICATE_KEYS, data_dir / NODE_CERTIFICATE) | settings
    return settings


def nested(settings: Mapping[str, Any]) -> dict[str, Any]:
    """Convert settings with dotted keys to sections, omitting those whose value is None.

    >>> nested({"cluster.raft.address": "a:1", "logging.level": None})
    {'cluster': {'raft': {'address': 'a:1'}}}
    """
    document: dict[str, Any] = {}
    for key, value in settings.items():
        if value is not None:
            *path, name = key.split(".")
            section = document
            for part in path:
                section = section.setdefault(part, {})
            section[name] = value
    return document
