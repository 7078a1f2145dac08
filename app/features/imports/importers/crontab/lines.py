"""Parses crontab lines the way that Debian's cron and cronie do. No I/O."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterable
from functools import partial
from typing import Final

from app.formats.text import decode, encoding_of, refuse_binary
from app.formats.text import lines as text_lines
from engine.model.credentials.redaction import HIDDEN, is_sensitive, redacted_url
from engine.timing.fields import DAY, HOUR, MINUTE, MONTH, WEEKDAY, Unit

FIELD: Final = re.compile(
    r"[*?](?:/\d+)?|[\d*][\d*/,~-]*|(?:mon|tue|wed|thu|fri|sat|sun)(?:[,-][a-z]{3})*", re.IGNORECASE
)
"""Matches a word in the command's position that can only be an extra schedule field."""

_ENTRY: Final = re.compile(r"\s*(?:@\w+|(?:[^\s#@]\S*\s+){4}\S+)\s+(?P<word>\S+)\s+\S")
_HEADING: Final = re.compile(
    r"#.*\bdow\s+user(?:-?name)?\b|#.*\buser-?name\s+command", re.IGNORECASE
)
_ACCOUNTS: Final = frozenset(
    {"root", "www-data", "nobody", "daemon", "apache", "postgres", "nginx"}
)
PROGRAMS: Final = frozenset(
    {
        *("bash", "cd", "curl", "docker", "echo", "env", "find", "flock", "ionice", "java", "mail"),
        *("make", "mysqldump", "nice", "node", "npm", "perl", "pg_dump", "php", "psql", "python"),
        *("python3", "rm", "rsync", "ruby", "service", "sh", "sleep", "sudo", "systemctl", "tar"),
        *("test", "timeout", "touch", "wget", "zsh"),
    }
)
MAYBE_USER: Final = re.compile(r"[a-z_][a-z0-9_-]*\$?\s+/\S+/")
_UNITS: Final = (MINUTE, HOUR, DAY, MONTH, WEEKDAY)
_HIGH_MAX: Final = {unit.name: unit.high for unit in _UNITS} | {WEEKDAY.name: 6}
_RANDOM: Final = re.compile(r"(?<![^,])(?P<low>\d*)~(?P<high>\d*)(?![^,])")
_URL: Final = re.compile(r"https?://[^\s'\"<>|]+")
_LOGIN: Final = re.compile(r"((?:-u|--user)[ =]?[^\s:'\"]+):[^\s'\"]+")
_NAMED_VALUES: Final = (
    re.compile(r"((?P<name>[\w-]+):\s*)[^'\"]+(?=['\"])"),  # an HTTP header
    re.compile(r"((?P<name>[\w-]+)=)[^\s'\"&]+"),
    re.compile(r"((?P<name>--[\w-]+)\s+)[^\s'\"-]\S*"),
)
"""Patterns for a name followed by its value, used to redact sensitive values."""

_NOT_ASCII: Final = re.compile(r"[^\t -~]")
_LOOKALIKE: Final = re.compile(
    r"[\0-\x08\x0b-\x1f\x7f\u00a0\u00ad\u2000-\u200f\u2028-\u202f\u205f-\u2064\u3000\ufeff]"
    r"|(?<!\S)[\u2010-\u201f\u2212](?=\S)"
)
"""Characters that web pages, chats and terminals substitute for a space, quote or dash."""


def lines_of(data: bytes, encoding: str) -> list[str]:
    """Decode a crontab into lines, removing carriage returns if every line ends in one."""
    refuse_binary(data, "crontab")
    if encoding or encoding_of(data) != "utf-8":
        return text_lines(decode(data, "crontab", encoding))
    text = data.decode("utf-8", "surrogateescape")
    lines = text.split("\n")
    if len(lines) == 1:
        return text_lines(text)
    if all(line.endswith("\r") for line in lines[:-1]):
        return [line.removesuffix("\r") for line in lines]
    return lines


def has_users(lines: Iterable[str]) -> bool:
    """Return whether the lines are a system crontab, with a user before each command.

    >>> has_users(["17 * * * * root cd /"]), has_users(["17 * * * * cd /"])
    (True, False)
    """
    for line in lines:
        if _HEADING.match(line):
            return True
        entry = _ENTRY.match(line)
        if entry and entry["word"] in _ACCOUNTS:
            return True
    return False


def invalid_character_name(schedule: str) -> str:
    """Return the name of the first character not allowed in a schedule, or "" if none."""
    return _character_name(_NOT_ASCII.search(schedule))


def lookalike(command: str) -> str:
    """Return the name of the first lookalike character in a command, or "" if none.

    >>> lookalike("/srv/a -x"), lookalike("/srv/a –x"), lookalike("echo 'Köln – Bonn'")
    ('a no-break space', 'an en dash', '')
    """
    return _character_name(_LOOKALIKE.search(command))


def _character_name(match: re.Match[str] | None) -> str:
    if match is None:
        return ""
    name = unicodedata.name(match[0], f"control character {ord(match[0]):#04x}").lower()
    return f"{'an' if name[0] in 'aeio' else 'a'} {name}"


def spread(schedule: str) -> str:
    """Convert the random ranges (`~`) of cronie and OpenBSD to the equivalent `H` values.

    >>> spread("15~45 ~ * * *")
    'H(15-45) H * * *'
    """
    fields = zip(_UNITS, schedule.split(), strict=False)
    return " ".join(_RANDOM.sub(partial(_hash_range, unit), text) for unit, text in fields)


def _hash_range(unit: Unit, match: re.Match[str]) -> str:
    low, high = match["low"] or unit.low, match["high"] or min(unit.high, _HIGH_MAX[unit.name])
    return f"H({low}-{high})" if match["low"] or match["high"] else "H"


def without_secrets(line: str) -> str:
    """Redact the secrets in a crontab line, so that anyone who can read the job may see it.

    >>> without_secrets("curl -u bob:pw -H 'X-Token: a b' https://e.org/?key=1 --password x")
    "curl -u bob:*** -H 'X-Token: ***' https://e.org/?key=*** --password ***"
    """
    line = _URL.sub(lambda match: redacted_url(match[0]), line)
    line = _LOGIN.sub(rf"\1:{HIDDEN}", line)
    for named in _NAMED_VALUES:
        line = named.sub(
            lambda match: f"{match[1]}{HIDDEN}" if is_sensitive(match["name"]) else match[0], line
        )
    return line


def split_percent(command: str) -> tuple[str, str | None]:
    r"""Split a crontab command at the first unescaped % into command and standard input.

    This follows Debian's cron, which turns two backslashes into one. cronie keeps both.

    >>> split_percent(r"date +\%F"), split_percent("mail bob%Hello%Bob")
    (('date +%F', None), ('mail bob', 'Hello\nBob'))
    """
    characters: list[str] = []
    is_escaped = False
    for index, character in enumerate(command):
        if is_escaped and character in "%\\":
            characters[-1] = character
        elif character == "%" and not is_escaped:
            input_lines = re.split(r"(?<!\\)%", command[index + 1 :])
            return "".join(characters), "\n".join(input_lines).replace(r"\%", "%")
        else:
            characters.append(character)
        is_escaped = character == "\\" and not is_escaped
    return "".join(characters), None
