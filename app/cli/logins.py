"""Stores one `chronosctl` login session per node, in a file that only its owner can read."""

from __future__ import annotations

import json
import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from app.config.environment import user_config_dir

NAME: Final = "sessions.json"


def token_of(url: str) -> str | None:
    """Return the saved session token for a node, or None if the user is not logged in."""
    token = _read().get(_normalize_url(url), {}).get("token")
    return token if isinstance(token, str) else None


def save_session(url: str, session: Mapping[str, Any]) -> Path:
    """Save a session returned by the API, to use for all later calls to a node."""
    return _write(_read() | {_normalize_url(url): session})


def delete_session(url: str) -> None:
    """Delete the saved session for a node."""
    sessions = _read()
    if sessions.pop(_normalize_url(url), None) is not None:
        _write(sessions)


def _normalize_url(url: str) -> str:
    return (url if "://" in url else f"http://{url}").rstrip("/")


def _read() -> dict[str, Mapping[str, Any]]:
    """Load the saved sessions. A damaged file counts as empty, and the next login fixes it."""
    try:
        sessions = json.loads((user_config_dir() / NAME).read_text(encoding="utf-8"))
    except (OSError, ValueError):
        return {}
    if not isinstance(sessions, dict):
        return {}
    return {url: session for url, session in sessions.items() if isinstance(session, dict)}


def _write(sessions: Mapping[str, Mapping[str, Any]]) -> Path:
    folder = user_config_dir()
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    file, partial = folder / NAME, folder / f"{NAME}.{os.getpid()}"
    from engine.core.files import write_atomically  # most commands only read logins

    write_atomically(file, json.dumps(sessions, indent=1).encode(), temporary=partial, private=True)
    return file
