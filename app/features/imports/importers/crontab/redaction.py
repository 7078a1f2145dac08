"""Hides the secrets in a crontab line."""

from __future__ import annotations

import re
from typing import Final

from engine.model.credentials.command_passwords import hide_passwords
from engine.model.credentials.redaction import HIDDEN, is_sensitive, redacted_url

_URL: Final = re.compile(r"\b[a-z][a-z0-9+]{1,20}://[^\s'\"<>|]+")
_PASSWORDS: Final = (
    re.compile(r"((?:-u|--user)[ =]?[^\s:'\"]+:)[^\s'\"]+"),
    re.compile(
        r"(\b(?:mysql|mariadb)[^;|&]{0,300}?\s-p|\bsshpass\s+-p\s*)(?:'[^']*'|\"[^\"]*\"|\S+)"
    ),
)
"""Patterns for the options of common programs that take a password."""
_NAMED_VALUES: Final = (
    re.compile(r"(?<![\w-])((?P<name>[\w-]+):\s*)[^'\"]+(?=['\"])"),  # an HTTP header
    re.compile(r"(?<![\w-])((?P<name>[\w-]+)=)(?:'[^']*'|\"[^\"]*\"|[^\s'\"&]+)"),
    re.compile(r"(?<![\w-])((?P<name>--[\w-]+)\s+)[^\s'\"-]\S*"),
)
"""Patterns for a name followed by its value."""


def without_secrets(line: str) -> str:
    """Redact the secrets in a crontab line, so that anyone who can read the job may see it.

    >>> without_secrets("curl -u bob:pw -H 'X-Token: a b' https://e.org/?key=1 --password x")
    "curl -u bob:*** -H 'X-Token: ***' https://e.org/?key=*** --password ***"
    >>> without_secrets("mysqldump -u shop -pHunter22 shop")
    'mysqldump -u shop -p*** shop'
    """
    line = _URL.sub(lambda match: redacted_url(match[0]), hide_passwords(line))
    for password in _PASSWORDS:
        line = password.sub(rf"\1{HIDDEN}", line)
    for named in _NAMED_VALUES:
        line = named.sub(
            lambda match: f"{match[1]}{HIDDEN}" if is_sensitive(match["name"]) else match[0], line
        )
    return line
