"""Stores the default URL of `chronosctl` and one login session per node, in private files."""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from app.config.environment import user_config_dir
from app.sdk.chronos_client.urls import split_urls

NAME: Final = "sessions.json"
DEFAULT_URL_FILE: Final = "default-url"


def default_url() -> str:
    """Return the URLs that the user has chosen for all commands, including scripts, or ""."""
    file = user_config_dir() / DEFAULT_URL_FILE
    return file.read_text("utf-8", "replace").strip() if os.access(file, os.R_OK) else ""


def save_default_url(urls: str) -> None:
    from app.config.generated import write_generated

    write_generated(user_config_dir() / DEFAULT_URL_FILE, f"{urls}\n")
    sys.stderr.write(f"chronosctl now uses {urls} by default\n")


def last_login_url() -> str:
    """Return the URLs of the latest login, or "" if there is none."""
    sessions = _read()
    return ",".join(url for url, session in sessions.items() if session == [*sessions.values()][-1])


def token_of(urls: str) -> str | None:
    """Return the newest session token saved for any of these comma-separated nodes, or None."""
    sessions = [session for url, session in _read().items() if url in split_urls(urls)]
    sessions.sort(key=lambda session: str(session.get("expires_at")))
    token = sessions[-1].get("token") if sessions else None
    return token if isinstance(token, str) else None


def save_session(urls: str, session: Mapping[str, Any]) -> Path:
    """Save a session returned by the API, to use for all later calls to these nodes."""
    others = {url: saved for url, saved in _read().items() if url not in split_urls(urls)}
    return _write(others | dict.fromkeys(split_urls(urls), session))


def delete_session(urls: str) -> None:
    """Delete the saved sessions for these nodes."""
    if token_of(urls):
        _write({url: session for url, session in _read().items() if url not in split_urls(urls)})


def _read() -> dict[str, Mapping[str, Any]]:
    """Load the saved sessions. A damaged file counts as empty, and the next login fixes it."""
    try:
        sessions = json.loads((user_config_dir() / NAME).read_text(encoding="utf-8"))
    except OSError, ValueError:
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
