"""What the environment says to clients of a node. A node's own settings are in `app/config.py`."""

from __future__ import annotations

import os
import shlex
import sys
from pathlib import Path
from typing import Final

from app.setting_sources import read_secret
from engine.core.errors import InvalidDocument, Problem

URL: Final = "CHRONOS_URL"
KEY: Final = "CHRONOS_API_KEY"
KEY_FILE: Final = "CHRONOS_API_KEY_FILE"
USUAL_URL: Final = "http://127.0.0.1:8080"


def client_environment() -> tuple[str, str | None]:
    """Return the URL and the API key that a client of a node should use."""
    return os.environ.get(URL, "").strip() or USUAL_URL, _client_key()


def _client_key() -> str | None:
    """The API key of a client: `CHRONOS_API_KEY`, or what the file `CHRONOS_API_KEY_FILE` holds."""
    key, file = os.environ.get(KEY), os.environ.get(KEY_FILE)
    if key or not file:
        return key or None
    try:
        return read_secret(Path(file)) or None
    except ValueError as error:
        reason, _, hint = str(error).partition("; ")
        raise InvalidDocument([Problem(KEY_FILE, reason, hint)]) from None


def editor() -> list[str]:
    """The command with which whoever sits here edits text: `$VISUAL`, `$EDITOR`, or vi."""
    return shlex.split(os.environ.get("VISUAL") or os.environ.get("EDITOR") or "vi")


def names_a_node() -> bool:
    """Whether `CHRONOS_URL` says which node a client should use."""
    return bool(os.environ.get(URL, "").strip())


def own_folder() -> Path:
    """Where programs keep what is one person's."""
    return Path(os.environ.get("XDG_CONFIG_HOME") or Path.home() / ".config") / "chronos"


def has_browser() -> bool:
    """Whether a browser can open here: not over SSH, nor where there is no screen."""
    if "SSH_CONNECTION" in os.environ:
        return False
    return sys.platform != "linux" or any(map(os.environ.get, ("DISPLAY", "WAYLAND_DISPLAY")))


def node_environment(console_url: str) -> dict[str, str]:
    """The environment for a node whose notifications link to the console at this URL."""
    return {**os.environ, "CHRONOS_NOTIFICATIONS__CONSOLE_URL": console_url}


def use_node(url: str) -> None:
    """Have this process, and those that it starts, be clients of a node from now on."""
    os.environ[URL] = url
