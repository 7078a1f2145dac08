"""How a command starts on this machine, as cron would start it."""

from __future__ import annotations

import os
import pwd
import re
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

from engine.dispatch.commands.order import CommandSettings, Order
from engine.model.targets.command import Command
from engine.model.targets.line import Line

SHELL: Final = "/bin/sh"
PATH: Final = "/usr/bin:/bin"
"""Of Debian's cron, where a crontab sets none."""
_MACHINES: Final = ("/etc/environment", "/etc/default/locale")
_SETTING: Final = re.compile(r"\s*(?:export\s+)?([A-Za-z_][A-Za-z0-9_]*)=(.*?)\s*")
_SHEBANG: Final = re.compile(r"#![ \t]*(/\S+)[ \t]*(.*?)[ \t\r]*\n")
"""An interpreter and, as on Linux, at most one argument."""

# A node may open many files at once, which programs that watch them by `select` cannot.
_FILES: Final = "ulimit -S -n 1024 2>/dev/null; "
AT_HOME: Final = _FILES + 'cd -- "$1" 2>/dev/null || cd /; unset OLDPWD; shift; exec "$@"'
IN_FOLDER: Final = _FILES + 'cd -- "$1" || exit 126; unset OLDPWD; shift; exec "$@"'


class Refused(Exception):
    """This machine does not run the command; the message says why."""


class Account(NamedTuple):
    """As whom something runs."""

    name: str
    uid: int
    gid: int
    home: str

    @property
    def is_other(self) -> bool:
        """Whether it is somebody else than who runs this program."""
        return self.uid != os.geteuid()


class Launch(NamedTuple):
    """What is started: `environment` is all that it gets, and `files` stay open for it.

    The process joins a control group by writing its id to `cgroup_file`, if there is one.
    """

    arguments: list[str]
    environment: dict[str, str]
    account: Account
    files: tuple[int, ...] = ()
    is_sandbox: bool = False
    cgroup_file: str = ""


def own_account() -> Account:
    """Who runs this program."""
    uid = os.geteuid()
    try:
        found = pwd.getpwuid(uid)
    except KeyError:  # as in a container, which runs as any number
        return Account(str(uid), uid, os.getegid(), "/")
    return Account(found.pw_name, uid, found.pw_gid, found.pw_dir)


def account_of(user: str, settings: CommandSettings) -> Account:
    """The account of a user, whom commands may run as here.

    Raises:
        Refused: they may not, or there is none.
    """
    own = own_account()
    if user in ("", own.name):
        return own
    if user not in settings.users and "*" not in settings.users:
        raise Refused(f"no command runs as {user} here, as commands.users does not name them")
    try:
        found = pwd.getpwnam(user)
    except KeyError:
        raise Refused(f"this machine has no user {user}") from None
    if own.uid != 0:
        raise Refused(f"only root can run commands as {user}, and this program runs as {own.name}")
    return Account(found.pw_name, found.pw_uid, found.pw_gid, found.pw_dir)


def on_host(order: Order, command: Command, settings: CommandSettings) -> Launch:
    """The command as cron runs it.

    Raises:
        Refused: not as this user, or not by this shell.
    """
    account = account_of(command.user, settings)
    if not os.access(command.shell, os.X_OK):
        raise Refused(f"this machine has no shell {command.shell}")
    environment = variables(order, command, account)
    script = IN_FOLDER if command.directory else AT_HOME
    folder = command.directory or environment["HOME"]
    program, files = program_of(command)
    line = [SHELL, "-c", script, "chronos", folder, *program]
    return Launch(line, environment, account, files)


def program_of(command: Command) -> tuple[list[str], tuple[int, ...]]:
    """The arguments that run a command, and the descriptors they name, which the caller closes."""
    interpreter = interpreter_of(command)
    if not interpreter:
        return [command.shell, "-c", command.run], ()
    script = in_memory(command.run.encode())
    return [*interpreter, f"/dev/fd/{script}"], (script,)


def interpreter_of(command: Line) -> list[str]:
    """The program and argument of a script's shebang line, unless the job names another shell."""
    shebang = _SHEBANG.match(command.run) if command.shell == SHELL else None
    return [*filter(None, shebang.groups())] if shebang else []


def variables(order: Order, command: Command, account: Account) -> dict[str, str]:
    """The environment of a command whose secrets are filled in."""
    usual = {"SHELL": command.shell, "PATH": PATH, "HOME": account.home}
    return {**_machines(), **usual, **command.env, "LOGNAME": account.name, **order.variables()}


def _machines() -> dict[str, str]:
    """What the machine gives to every login, such as its language."""
    return dict(found for path in _MACHINES for found in _settings(Path(path)))


def _settings(path: Path) -> Iterator[tuple[str, str]]:
    try:
        lines = path.read_text(errors="replace").splitlines()
    except OSError:
        return
    for line in lines:
        if found := _SETTING.fullmatch(line):
            yield found[1], found[2].strip("\"'")


def in_memory(data: bytes) -> int:
    """A file that has no name, to be read by who gets its descriptor."""
    if hasattr(os, "memfd_create"):
        file = os.memfd_create("chronos")
    else:
        file, path = tempfile.mkstemp()
        os.unlink(path)
    os.write(file, data)
    os.lseek(file, 0, os.SEEK_SET)
    return file
