"""Environment variables that configure the clients of a node, as opposed to the node itself."""

from __future__ import annotations

import json
import os
import re
import shlex
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from app.config.setting_sources import read_secret
from engine.core.errors import InvalidDocument, Problem

URL: Final = "CHRONOS_URL"
KEY: Final = "CHRONOS_API_KEY"
KEY_FILE: Final = "CHRONOS_API_KEY_FILE"
DEFAULT_NODE_URL: Final = "http://127.0.0.1:8080"


def client_environment() -> tuple[str, str | None]:
    """Return the node URL and the API key that a client should use."""
    return os.environ.get(URL, "").strip() or DEFAULT_NODE_URL, _client_key()


def _client_key() -> str | None:
    """Return the API key from `CHRONOS_API_KEY`, or from the file `CHRONOS_API_KEY_FILE`."""
    key, file = os.environ.get(KEY), os.environ.get(KEY_FILE)
    if key or not file:
        return key or None
    try:
        return read_secret(Path(file)) or None
    except ValueError as error:
        reason, _, hint = str(error).partition("; ")
        raise InvalidDocument([Problem(KEY_FILE, reason, hint)]) from None


def key_files() -> list[Path]:
    """Return the files with which this process authenticates to the nodes."""
    names = (KEY_FILE, "CHRONOS_CLIENT_CERT", "CHRONOS_CLIENT_KEY")
    return [Path(os.environ[name]) for name in names if os.environ.get(name)]


def machine_name() -> str:
    """Return the host name in a form that is valid as the name of a node or a worker."""
    return re.sub(r"[^A-Za-z0-9._-]+", "-", os.uname().nodename).strip("-.") or "worker"


def timezone_variable() -> str:
    """Return the time zone that the variable `TZ` names, or ""."""
    name = os.environ.get("TZ", "").removeprefix(":").rpartition("/zoneinfo/")[2]
    return "" if name == "/etc/localtime" else name


def editor_command() -> list[str]:
    """Return the user's text editor command: `$VISUAL`, `$EDITOR` or vi."""
    return shlex.split(os.environ.get("VISUAL") or os.environ.get("EDITOR") or "vi")


def has_node_url() -> bool:
    """Return whether `CHRONOS_URL` is set, which tells a client which node to use."""
    return bool(os.environ.get(URL, "").strip())


def service_directory() -> Path | None:
    """Return the default data directory if a unit of this release has started this process.

    Such a unit also restarts a process that asks for it, and spares the commands of a worker.
    """
    name = os.environ.get("CHRONOS_SERVICE_DIRECTORY")
    return Path(name) if name else None


def chosen_namespace() -> str:
    """Return the namespace that the user has chosen as their home, or ""."""
    return os.environ.get("CHRONOS_DEFAULT_NAMESPACE", "").strip()


def user_config_dir() -> Path:
    """Return the directory in which Chronos programs store the user's own configuration."""
    return Path(os.environ.get("XDG_CONFIG_HOME") or Path.home() / ".config") / "chronos"


def user_cache_dir() -> Path:
    """Return the directory for what Chronos programs can download or build again."""
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "chronos"


def terminal_variables() -> dict[str, str]:
    """Return the variables that a program needs to use this terminal."""
    return {name: os.environ[name] for name in ("TERM", "LANG") if name in os.environ}


def secret_variable(name: str) -> str | None:
    """Return the value of a variable that the user has named as the source of a secret."""
    return os.environ.get(name)


def has_browser() -> bool:
    """Return whether a browser can be opened, which is not so over SSH or without a display."""
    if "SSH_CONNECTION" in os.environ:
        return False
    return sys.platform != "linux" or any(map(os.environ.get, ("DISPLAY", "WAYLAND_DISPLAY")))


def node_environment(console_url: str, backup_folders: Sequence[Path]) -> dict[str, str]:
    """Return the environment for a node with this console URL and these backup folders."""
    return {
        **os.environ,
        "CHRONOS_NOTIFICATIONS__CONSOLE_URL": console_url,
        "CHRONOS_CLUSTER__BACKUP_FOLDERS": json.dumps([str(folder) for folder in backup_folders]),
    }


def use_node(url: str) -> None:
    """Point this process and its future child processes at the node with the given URL."""
    os.environ[URL] = url
