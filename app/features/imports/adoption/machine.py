"""Reads a machine's crontabs by its cron's rules, so that no file runs that cron would refuse."""

from __future__ import annotations

import os
import pwd
import re
import stat
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

from msgspec import Struct

from app.config.machine import machine_timezone
from app.features.imports.adoption.daemon import cron_started_us
from app.features.imports.cron_environment import read_cron_environment
from app.features.imports.importers.crontab.file_kinds import DEBIAN_NAME, LEFTOVER_NAME
from engine.core import limits
from engine.core.clock import DAY_US, SystemClock

FILE_BYTES_MAX: Final = 256 << 10
SYSTEM_FILE: Final = "etc/crontab"
SYSTEM_FOLDER: Final = "etc/cron.d"
DEBIAN_SPOOLS: Final = ("var/spool/cron/crontabs",)
CRONIE_SPOOLS: Final = ("var/spool/cron", "var/spool/cron/tabs")
_SETTINGS: Final = (
    *("etc/passwd", "etc/shadow", "etc/cron.allow", "etc/cron.deny"),
    *("etc/localtime", "etc/environment"),
)
_CRONIE_LEFTOVER: Final = re.compile(r"[.#].*|.*(?:~|\.rpm(?:save|orig|new))")
_ENTRY: Final = re.compile(rb"^[ \t]*-?[\d*@~]", re.MULTILINE)


class CrontabFile(Struct, frozen=True, omit_defaults=True):
    """A crontab, under its path on the machine.

    Attributes:
        problem: why none of its lines runs.
        is_unread: whether the problem leaves its lines unknown, so that their jobs stay unchanged.
        is_locked: whether `cron.allow` or `cron.deny` keeps its user from changing it.
    """

    path: str
    data: bytes = b""
    problem: str = ""
    is_unread: bool = False
    is_locked: bool = False

    @property
    def text(self) -> str:
        return self.data.decode(errors="replace")


class MachineCrontabs(Struct, frozen=True, kw_only=True):
    """A machine's crontabs, with all else that decides how their lines run.

    Attributes:
        path: the `PATH` that cron gives to lines, or "" if that is the default of all commands.
        expired_users: the accounts for which cron runs nothing.
    """

    files: tuple[CrontabFile, ...] = ()
    timezone: str = ""
    path: str = ""
    is_cronie: bool = False
    expired_users: tuple[str, ...] = ()
    is_cron_running: bool = False


def read_crontabs(root: Path) -> MachineCrontabs:
    """Read the machine whose root directory is `root`. A file's error affects no other file."""
    environment = read_cron_environment(root)
    return MachineCrontabs(
        files=tuple(_Reader(root, is_cronie=environment.is_cronie).files()),
        timezone=machine_timezone(root),
        path="" if environment.is_default else environment.path,
        is_cronie=environment.is_cronie,
        expired_users=tuple(_expired_users(root)),
        is_cron_running=cron_started_us(root) is not None,
    )


def fingerprint(root: Path) -> object:
    """Return a value that changes with the crontabs, and is cheap enough to read every second."""
    paths = [f"{root}/{name}" for name in (SYSTEM_FILE, *_SETTINGS)]
    for folder in (SYSTEM_FOLDER, *DEBIAN_SPOOLS, *CRONIE_SPOOLS):
        with suppress(OSError), os.scandir(f"{root}/{folder}") as entries:
            paths += [entry.path for entry in entries]
    changes = {}
    for path in paths:
        with suppress(OSError):
            status = os.stat(path)  # pathlib would take most of the time
            changes[path] = status.st_ino, status.st_size, status.st_ctime_ns
    return changes


class _Reader:
    def __init__(self, root: Path, *, is_cronie: bool):
        self._root, self._is_cronie = root, is_cronie
        self._root_uids = {0, root.stat().st_uid}
        """A user may try the command on a copy of a machine, in which they own all files."""

    def files(self) -> Iterator[CrontabFile]:
        """Yield the crontabs. At the size limit, the largest of the users' are left out."""
        system = [*self._read(self._root / SYSTEM_FILE), *self._read_folder(SYSTEM_FOLDER)]
        spools = (*DEBIAN_SPOOLS, *CRONIE_SPOOLS)
        users = [file for folder in spools for file in self._read_folder(folder)]
        size = 0
        for file in [*system, *sorted(users, key=lambda file: len(file.data))]:
            size += len(file.data)
            if size <= limits.IMPORT_SIZE.maximum:
                yield file
            else:
                problem = f"takes the machine's crontabs past {limits.IMPORT_SIZE.amount}"
                yield CrontabFile(file.path, problem=problem, is_unread=True)

    def _read_folder(self, folder: str) -> Iterator[CrontabFile]:
        try:
            entries = sorted((self._root / folder).iterdir())
        except FileNotFoundError, NotADirectoryError:
            return
        except OSError as error:
            yield _unread(f"/{folder}", error)
            return
        is_spool = folder != SYSTEM_FOLDER
        leftover = _CRONIE_LEFTOVER if self._is_cronie and not is_spool else LEFTOVER_NAME
        for entry in entries:
            if not leftover.fullmatch(entry.name):
                yield from self._read(entry, user=entry.name if is_spool else "")

    def _read(self, file: Path, user: str = "") -> Iterator[CrontabFile]:
        """Yield a crontab, unless it is missing or is ignored without having any line to run."""
        path = os.fsencode(f"/{file.relative_to(self._root)}").decode(errors="replace")
        try:
            link = file.lstat()
            target = file.readlink() if stat.S_ISLNK(link.st_mode) else Path()
            source = self._root / target.relative_to("/") if target.is_absolute() else file
            if not source.is_file():
                return
            # The checks apply to the file that is read, even if it is replaced meanwhile.
            with open(os.open(source, os.O_RDONLY | os.O_NONBLOCK), "rb") as opened:
                status, data = os.fstat(opened.fileno()), opened.read(FILE_BYTES_MAX + 1)
        except FileNotFoundError:
            return
        except OSError as error:
            yield _unread(path, error)
            return
        if reason := self._why_ignored(file, user, link, status):
            if _ENTRY.search(data):
                yield CrontabFile(path, problem=f"is ignored, as by cron, because {reason}")
        elif len(data) > FILE_BYTES_MAX:
            problem = f"is larger than {FILE_BYTES_MAX >> 10} KiB; shorten it"
            yield CrontabFile(path, problem=problem, is_unread=True)
        else:
            yield CrontabFile(path, data, is_locked=self._is_locked(user))

    def _why_ignored(
        self, file: Path, user: str, link: os.stat_result, status: os.stat_result
    ) -> str:
        """Return why cron refuses a file, or "". `link` describes the entry in the folder."""
        owners = set(self._root_uids)
        if user:
            # A user's crontab must be in this cron's spool, and belong to that user or to root.
            spools = CRONIE_SPOOLS if self._is_cronie else DEBIAN_SPOOLS
            if str(file.parent.relative_to(self._root)) not in spools:
                return f"the crontabs of users belong in /{spools[0]}"
            if (uid := self._uid_of(user)) is None:
                return f"there is no user {user}"
            owners.add(uid)
        if status.st_uid not in owners:
            return f"it does not belong to {user or 'root'}"
        if self._is_cronie:
            return _why_cronie_ignores(user, status)
        # Debian's cron follows a link only for a system crontab, and only if root owns the link.
        if stat.S_ISLNK(link.st_mode) and (user or link.st_uid not in self._root_uids):
            return "it is a symbolic link" + ("" if user else " that does not belong to root")
        return _why_debian_ignores(file.name, user, status)

    def _uid_of(self, user: str) -> int | None:
        with suppress(KeyError, ValueError):
            if self._root == Path("/"):  # the user may be in a directory service
                return pwd.getpwnam(user).pw_uid
            return next(
                (int(row[2]) for row in _rows(self._root / "etc/passwd", 3) if row[0] == user), None
            )
        return None

    def _is_locked(self, user: str) -> bool:
        """Return whether the program `crontab` refuses to change a user's crontab, even for root.

        Both crons keep running the crontab that such a user has. With cronie, root can change it.
        """
        if self._is_cronie or user in ("", "root"):
            return False
        allowed, denied = (self._root / f"etc/cron.{name}" for name in ("allow", "deny"))
        if allowed.exists():
            return [user] not in _rows(allowed, 1)
        return [user] in _rows(denied, 1)


def _why_debian_ignores(name: str, user: str, status: os.stat_result) -> str:
    mode = stat.S_IMODE(status.st_mode)
    if not (user or DEBIAN_NAME.fullmatch(name)):
        return "its name has characters other than letters, digits, _ and -"
    if user and mode != 0o600:
        return f"its mode is {mode:o} instead of 600"
    if mode & (stat.S_IWGRP | stat.S_IWOTH):
        return "other users can write it"
    return "it has several hard links" if status.st_nlink > 1 else ""


def _why_cronie_ignores(user: str, status: os.stat_result) -> str:
    mode = stat.S_IMODE(status.st_mode)
    if mode & ~0o244 != 0o400:
        return f"its mode is {mode:o}, but must allow at most what 644 does"
    return "it has several hard links" if user and status.st_nlink > 1 else ""


def _unread(path: str, error: OSError) -> CrontabFile:
    return CrontabFile(path, problem=f"cannot be read: {error.strerror}", is_unread=True)


def _expired_users(root: Path) -> Iterator[str]:
    today = SystemClock().now_us() // DAY_US
    for name, *_, expiry in (row[:8] for row in _rows(root / "etc/shadow", 8)):
        if expiry.isdecimal() and int(expiry) <= today:
            yield name


def _rows(file: Path, fields: int) -> list[list[str]]:
    """Return the rows of a file such as /etc/passwd that have at least so many fields."""
    try:
        lines = file.read_text("utf-8", errors="replace").splitlines()
    except OSError:
        return []
    return [row for row in (line.strip().split(":") for line in lines) if len(row) >= fields]
