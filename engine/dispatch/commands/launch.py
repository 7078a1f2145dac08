"""Prepares a command to start on this machine the way that cron would start it."""

from __future__ import annotations

import contextlib
import os
import pwd
import re
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

from engine.core.system.files import anonymous_file
from engine.dispatch.commands.order import DEFAULT_VARIABLES, CommandSettings, Order
from engine.dispatch.commands.shells import interpreter_of, local_shell
from engine.dispatch.commands.shim import FIRST_FILE
from engine.model.runs.report import OUTPUT_VARIABLE
from engine.model.targets.command import Command
from engine.model.targets.shell_command import POSIX_SHELL

PATH: Final = "/usr/bin:/bin"
"""The default PATH, which is the same as in Debian's cron."""
_SYSTEM_ENV_FILES: Final = ("etc/environment", "etc/default/locale")
_SETTING: Final = re.compile(r"\s*(?:export\s+)?([A-Za-z_][A-Za-z0-9_]*)=([^#]*).*")
"""Matches a variable as pam_env reads it for cron: a `#` starts a comment, even within quotes."""
_NEEDS_DESCRIPTOR: Final = re.compile(
    r"[/ ](?:(?:a|ba|da|k|z)?sh|setpriv|runuser|gosu|su-exec)(?: |$)"
)
"""Shells, whose scripts may run "$0" after their end, and programs that change the user."""

# A node has a high open-file limit, which breaks programs that use `select`.
_LIMIT_OPEN_FILES: Final = "ulimit -S -n 1024 2>/dev/null; "
START_IN_HOME: Final = (
    _LIMIT_OPEN_FILES + 'cd -- "$1" 2>/dev/null || cd /; unset OLDPWD; shift; exec "$@"'
)
START_IN_DIRECTORY: Final = (
    _LIMIT_OPEN_FILES + 'cd -- "$1" || exit 126; unset OLDPWD; shift; exec "$@"'
)


class Refused(Exception):
    """This machine refuses to run a command. The message gives the reason."""


class Account(NamedTuple):
    """The operating system account that a command runs as."""

    name: str
    uid: int
    gid: int
    home: str

    @property
    def is_other_user(self) -> bool:
        """Whether the account differs from the one that Chronos runs as."""
        return self.uid != os.geteuid()


class Mount(NamedTuple):
    """A folder that Chronos provides to a command. A sandbox has it under another `name`."""

    source: Path
    name: str
    is_writable: bool = False

    def path_for(self, command: Command) -> str:
        """Return the path at which a command finds the folder."""
        return f"/run/chronos/{self.name}" if command.mode == "sandbox" else str(self.source)


class Launch(NamedTuple):
    """Everything needed to start a command's process.

    `environment` is its complete environment, and it receives `files` from `FIRST_FILE` upwards.
    The process joins a control group by writing its ID to `cgroup_file`, if that is set.
    `script_folder` is a temporary directory that is removed when the command ends, and
    `output_file` is removed if Chronos has died by then. The command's other processes may keep
    running after one of `daemon_statuses`, and are awaited after one of `success_statuses`.
    """

    arguments: list[str]
    environment: dict[str, str]
    account: Account
    grace_s: float
    files: tuple[int, ...] = ()
    is_sandbox: bool = False
    cgroup_file: str = ""
    script_folder: str = ""
    output_file: str = ""
    daemon_statuses: tuple[int, ...] = ()
    success_statuses: tuple[int, ...] = ()


def own_account() -> Account:
    """Return the account that this Chronos process runs as."""
    uid = os.geteuid()
    try:
        entry = pwd.getpwuid(uid)
    except KeyError:  # containers can run as a uid that has no passwd entry
        return Account(str(uid), uid, os.getegid(), "/")
    return Account(entry.pw_name, uid, entry.pw_gid, entry.pw_dir)


def account_of(user: str, settings: CommandSettings) -> Account:
    """Look up the account of a user that commands may run as on this machine.

    Raises:
        Refused: the user is not allowed or does not exist.
    """
    current = own_account()
    if user in ("", current.name):
        return current
    if user not in settings.users and "*" not in settings.users:
        raise Refused(
            f"commands cannot run as {user} on this machine, because commands.users does not "
            "list that user"
        )
    try:
        entry = pwd.getpwnam(user)
    except KeyError:
        raise Refused(f"this machine has no user {user}") from None
    if current.uid != 0:
        raise Refused(f"only root can run commands as {user}, but Chronos runs as {current.name}")
    return Account(entry.pw_name, entry.pw_uid, entry.pw_gid, entry.pw_dir)


def host_launch(order: Order, command: Command, account: Account, output_file: str) -> Launch:
    """Prepare a command to run directly on the host, in the environment that cron gives it.

    Raises:
        Refused: the shell does not exist.
    """
    if command.shell and not os.access(command.shell, os.X_OK):
        raise Refused(f"the shell {command.shell} is missing or not executable on this machine")
    environment = command_environment(order, command, account, output_file)
    script = START_IN_DIRECTORY if command.directory else START_IN_HOME
    folder = command.directory or environment["HOME"]
    start = [POSIX_SHELL, "-c", script, "chronos", folder]
    launch = Launch(
        [*start, *local_shell(command), "-c", command.script],
        environment,
        account,
        order.grace_s,
        daemon_statuses=order.daemon_statuses,
        success_statuses=tuple(command.success_codes),
    )
    if not (interpreter := interpreter_of(command)):
        return launch
    if not _NEEDS_DESCRIPTOR.search(" ".join(interpreter)):
        with contextlib.suppress(OSError):  # most other interpreters can read a descriptor too
            path = _save_script(command.script.encode(), account)
            return launch._replace(
                arguments=[*start, *interpreter, str(path)], script_folder=str(path.parent)
            )
    file = anonymous_file(command.script.encode())
    return launch._replace(arguments=[*start, *interpreter, f"/dev/fd/{FIRST_FILE}"], files=(file,))


def temporary_folder(account: Account) -> str:
    """Return a folder for temporary files that an account can reach. Our own may be private."""
    return "/tmp" if account.is_other_user else tempfile.gettempdir()  # noqa: S108  # see above


def _save_script(script: bytes, account: Account) -> Path:
    """Write a script to a file that only `account` can read.

    It gets its own directory, because interpreters import the modules that are next to a script.
    """
    path = Path(tempfile.mkdtemp(prefix="chronos-script-", dir=temporary_folder(account)), "script")
    try:
        path.write_bytes(script)
        path.chmod(0o500)
        if account.is_other_user:
            os.chown(path, account.uid, account.gid)
            path.parent.chmod(0o711)
    except OSError:
        shutil.rmtree(path.parent)
        raise
    return path


def command_environment(
    order: Order, command: Command, account: Account, output_file: str
) -> dict[str, str]:
    """Return the environment variables for a command whose secrets are already resolved."""
    usual = {"SHELL": command.shell or POSIX_SHELL, "PATH": PATH, "HOME": account.home}
    return {
        **DEFAULT_VARIABLES,
        **system_environment(),
        **usual,
        OUTPUT_VARIABLE: output_file,
        **command.env,
        "LOGNAME": account.name,
        **order.variables(),
    }


def system_environment(root: Path = Path("/")) -> dict[str, str]:
    """Return the variables that the machine sets for every login, such as the locale."""
    return dict(variable for path in _SYSTEM_ENV_FILES for variable in _read_env_file(root / path))


def _read_env_file(path: Path) -> Iterator[tuple[str, str]]:
    try:
        lines = path.read_text(errors="replace").replace("\\\n", "").splitlines()
    except OSError:
        return
    for line in lines:
        if match := _SETTING.fullmatch(line):
            yield match[1], re.sub(r"""^["'](.*?)["']?$""", r"\1", match[2])


def with_search_path(env: dict[str, str], name: str, *folders: str) -> dict[str, str]:
    """Return variables in which a search path begins with some folders."""
    rest = env.get(name, PATH if name == "PATH" else "")
    return env | {name: ":".join(filter(None, (*folders, rest)))}
