"""Determines what a file means to cron: its kind, its owner, and whether cron reads it."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import PurePosixPath
from typing import Final, NamedTuple

from app.features.imports.importers.crontab.lines import USER, Entry, parse_lines
from app.features.imports.importers.crontab.options import Kind

PERIODIC: Final = tuple(
    f"cron.{name}" for name in ("hourly", "daily", "weekly", "monthly", "yearly")
)
SPOOLS: Final = ("var/spool/cron/crontabs", "var/spool/cron/tabs", "var/spool/cron", "etc/crontabs")
"""The folders of users' crontabs on Debian, SUSE, Red Hat and Alpine."""
DEBIAN_NAME: Final = re.compile(r"[A-Za-z0-9_-]+")
"""Matches the names of the files that Debian's cron and run-parts read in a folder."""
LEFTOVER_NAME: Final = re.compile(r"[.#].*|tmp\.\w+|.*(?:~|\.(?:rpm|dpkg-|ucf-)[a-z]+)")
"""Matches hidden files, and the copies that editors and package managers leave behind."""

_SPOOL: Final = re.compile(r"(?:^|/)(?:cron/(?:cron)?tabs|spool/cron|etc/crontabs)$")
_PROGRAMS: Final = frozenset(
    {
        *("bash", "cat", "cd", "certbot", "chronic", "cp", "curl", "date", "docker", "echo", "env"),
        *("exec", "export", "find", "flock", "for", "git", "if", "ionice", "java", "kubectl"),
        *("logger", "make", "mv", "mysqldump", "nice", "node", "nohup", "npm", "perl", "pg_dump"),
        *("php", "printf", "psql", "python", "python2", "python3", "restic", "rm", "rsync", "ruby"),
        *("run-parts", "scp", "service", "sh", "sleep", "source", "ssh", "su", "sudo", "systemctl"),
        *("tar", "test", "timeout", "touch", "wget", "zsh"),
    }
)
_SECOND_COMMAND: Final = re.compile(r"[;|`]|[$<>]\(|(?<![&>])&(?![&>])")
"""Matches the start of a command that runs even if the one before it fails."""
_RELEASED_ACCOUNTS: Final = ("root", "www-data", "nobody", "daemon", "apache", "postgres", "nginx")
_HEADING: Final = re.compile(
    r"#.*\bdow\s+user(?:-?name)?\b|#.*\buser-?name\s+command", re.IGNORECASE
)
"""A file with one of those accounts, or this heading, is read as a system crontab without an
option, unless a line contradicts that.
"""


class CronPath(NamedTuple):
    """What a file's path says about it.

    Attributes:
        installed: the path that identifies the file on its machine, or "" if it is unknown.
        owner: the user whose crontab it is.
    """

    kind: Kind | None = None
    installed: str = ""
    owner: str = ""


def read_path(name: str) -> CronPath:
    """Return what cron concludes from the location of a file.

    >>> read_path("backup/etc/cron.d/shop")
    CronPath(kind='system', installed='/etc/cron.d/shop', owner='')
    >>> read_path("/var/spool/cron/crontabs/ann").owner, read_path("nightly.tab").kind
    ('ann', None)
    """
    path = PurePosixPath(name)
    if path.parent.name == "cron.d":
        return CronPath("system", f"/etc/cron.d/{path.name}")
    if path.parts[-2:] == ("etc", "crontab"):
        return CronPath("system", "/etc/crontab")
    if _SPOOL.search(str(path.parent)):
        return CronPath("user", f"/{SPOOLS[0]}/{path.name}", path.name)
    if path.parent.name == "crontabs" and not path.suffix:
        # A copy of the spool, or just a folder of that name: the lines decide.
        return CronPath(None, "", path.name)
    return CronPath()


def may_name_user(entry: Entry) -> bool:
    """Return whether a line that was read without a user column could also be read with one."""
    first, *rest = entry.command.split() or [""]
    return (
        bool(rest and USER.fullmatch(first))
        and first not in _PROGRAMS
        and not re.match(r"[-+|&;<>]|\d>", rest[0])
    )


def kind_of_lines(lines: Sequence[str], *, has_owner: bool) -> Kind | None:
    """Return the kind of crontab that the lines are, or None if a wrong guess would be unsafe.

    Args:
        lines: the lines of a file whose path does not determine its kind.
        has_owner: whether a user is known for lines that name none.
    """
    entries = [line for line in parse_lines(lines, has_users=False) if isinstance(line, Entry)]
    first_words = [entry.command.split()[0] for entry in entries if may_name_user(entry)]
    if not first_words:
        return "user"
    all_may_name_users = len(first_words) == len(entries)
    if "root" in first_words and all(USER.fullmatch(entry.command.split()[0]) for entry in entries):
        return "system"
    if any(word in _RELEASED_ACCOUNTS for word in first_words) or any(map(_HEADING.match, lines)):
        return "system" if all_may_name_users else None
    return None if all_may_name_users and any(map(_is_risky, entries)) and not has_owner else "user"


def _is_risky(entry: Entry) -> bool:
    """Return whether a line looks like a user and a program, followed by a second command.

    If its first word is a user after all, that is not found as a program, and the run fails. Only a
    second command would run as the wrong user.
    """
    second_word = entry.command.split()[1]
    is_program = second_word in _PROGRAMS or second_word.startswith(("/", "./", "~/", "[", "("))
    return is_program and _SECOND_COMMAND.search(entry.command) is not None
