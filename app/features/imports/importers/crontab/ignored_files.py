"""Finds the reasons for which cron ignores a crontab, whose lines the import would start to run."""

from __future__ import annotations

import stat
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from app.features.imports.importers.crontab.file_kinds import read_path
from app.features.imports.importers.crontab.lines import Entry, Line
from app.features.imports.importers.files import ImportFile

PASSWD: Final = "etc/passwd"
_SPOOL_MODE: Final = 0o600


class Accounts(NamedTuple):
    """The accounts of a machine whose /etc/passwd is in the archive.

    Attributes:
        uids: the ID of each user, by name.
        keeps_owners: whether the files still have their owners, which a copy often loses.
    """

    uids: dict[str, str]
    keeps_owners: bool


def is_passwd(file: ImportFile) -> bool:
    """Return whether a file in an archive is the list of the machine's accounts."""
    return file.header is not None and f"/{file.name}".endswith(f"/{PASSWD}")


def read_accounts(files: Sequence[ImportFile]) -> Accounts | None:
    """Return the accounts in an archive of a machine, or None if it has no list of them."""
    for file in filter(is_passwd, files):
        rows = (line.split(":") for line in file.data.decode(errors="replace").splitlines())
        uids = {row[0]: row[2] for row in rows if row[2:]}
        if uids:
            return Accounts(uids, keeps_owners=bool(file.header and file.header.uid == 0))
    return None


def reasons_to_ignore(
    file: ImportFile,
    lines: Sequence[Line],
    last_line: int,
    accounts: Accounts | None,
    *,
    is_cronie: bool,
) -> Iterator[str]:
    """Yield why cron may ignore a file. `last_line` is the number after its last line break."""
    if error := next((line.number for line in lines if line.fails_in_debian and not is_cronie), 0):
        cause = "does not end with a line break" if error == last_line else "has an error"
        yield f"Debian's cron ignores a whole file if a line {cause} (see line {error})"
    path, header = read_path(file.name), file.header
    if not (accounts and header and path.kind):
        return
    users = {line.user or path.owner for line in lines if isinstance(line, Entry)}
    if unknown := sorted(users - accounts.uids.keys()):
        yield f"{unknown[0]} is not in /etc/passwd, and cron ignores a file with an unknown user"
    if accounts.keeps_owners and str(header.uid) not in ("0", accounts.uids.get(path.owner)):
        yield "cron ignores a file that belongs to another user"
    if path.kind == "user" and header.mode != _SPOOL_MODE:
        yield "Debian's cron ignores a user's crontab unless its mode is 0600"
    elif header.mode & (stat.S_IWGRP | stat.S_IWOTH):
        yield "cron ignores a file that other users can write"
    if b"\r\n" in file.data:
        yield "cron passes the carriage return at the end of each line to the command"
