"""Derives a short name for a shell command from the program it runs or the host it calls."""

from __future__ import annotations

import re
from typing import Final

from engine.model.credentials.command_passwords import passwords_in_command, written_into

_WORD: Final = re.compile(r"[^\s;&|(){}<>\"'\[\]]+")
_VALUE: Final = re.compile(r"^[^/]*[=@]|^[^/]*:(?!//)")
_HOST: Final = re.compile(r"https?://(?:[^/@]*@)?([A-Za-z0-9.-]+)")
_NOT_IN_NAMES: Final = re.compile(r"[^A-Za-z0-9._-]+")
LENGTH_MAX: Final = 100


def program_of(command: str) -> str:
    """Return the name of the program that a shell command runs, or of the host it calls.

    Argument values are left out because they may be secrets.

    >>> program_of("[ -x /usr/sbin/backup ] && /usr/sbin/backup --all"), program_of("cd /srv")
    ('backup', 'cd')
    >>> program_of("wget -q https://example.org/cron/S3CRET")
    'example.org'
    """
    blanks = [password._replace(value="") for password in passwords_in_command(command)]
    words = [
        word
        for word in _WORD.findall(written_into(command, blanks))
        if not _VALUE.search(word) and not word.startswith("-")
    ]
    hosts = [match[1] for word in words if (match := _HOST.match(word))]
    words = [word for word in words if "://" not in word]
    paths = [word for word in words if "/" in word.strip("/") and not word.startswith("/dev/")]
    chosen = (paths or hosts or words or ["line"])[0]
    name = chosen.rstrip("/").rpartition("/")[2]
    return _NOT_IN_NAMES.sub("-", name).strip("-._")[:LENGTH_MAX] or "line"
