"""Works out the `PATH` that a machine's cron gives to lines whose crontab sets none.

Debian's cron and cronie have a built-in value, which replaces that of `/etc/environment`. With the
option `-P`, which Ubuntu passes, Debian's cron sets none, so that of `/etc/environment` remains.
cronie then passes on its own.
"""

from __future__ import annotations

import re
import shlex
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from app.config.machine import uses_cronie
from app.features.imports.importers.files import ImportFile
from app.features.imports.importers.systemd_units import Unit, UnitId, units_of
from engine.dispatch.commands.launch import PATH, system_environment

UNITS: Final = ("cron", "crond", "cronie")
CRONIE_PATH: Final = "/usr/bin:/bin:/usr/sbin:/sbin"
"""cronie's built-in `PATH` since version 1.7. Before, it was that of Debian's cron."""
SYSTEMD_PATH: Final = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
_UNIT_FOLDERS: Final = ("lib", "usr/lib", "usr/local/lib", "run", "etc")
_FIRST_UBUNTU_WITH_P: Final = "21.10"


class CronEnvironment(NamedTuple):
    """The `PATH` of a machine's cron.

    Attributes:
        source: where the value comes from, as a phrase.
        doubtful_folders: the folders that cron may search too, if the files leave that open.
    """

    path: str
    source: str
    is_cronie: bool
    doubtful_folders: tuple[str, ...] = ()

    @property
    def is_default(self) -> bool:
        """Whether every command job has this environment, which is that of Debian's cron."""
        return self.path == PATH and not self.is_cronie

    def __str__(self) -> str:
        return f"PATH={self.path} ({self.source}){' and USER' if self.is_cronie else ''}"


class _Daemon(NamedTuple):
    """How cron is started: the words of its command line, and its variables."""

    words: list[str]
    variables: dict[str, str]

    @property
    def inherits_path(self) -> bool:
        return any(re.fullmatch(r"-[A-Za-z]*P[A-Za-z]*", word) for word in self.words)


def read_cron_environment(root: Path) -> CronEnvironment:
    """Read the environment from the files of the machine whose root directory is `root`."""
    is_cronie, release = uses_cronie(root), _variables_in(root / "etc/os-release")
    unit = _daemon_of_unit(root)
    daemon = unit or _usual_daemon(root, release, is_cronie=is_cronie)
    own_path = daemon.variables.get("PATH", "")
    # Without the unit's file, cron's options are a guess, except on Debian.
    is_certain = unit is not None or release.get("ID") == "debian"
    if not daemon.inherits_path:
        path, source = _cronie_path(root, daemon) if is_cronie else PATH, "built into cron"
    elif not is_cronie and (path := system_environment(root).get("PATH", "")):
        source, is_certain = "from /etc/environment", is_certain and not own_path
    else:
        path, source = own_path or SYSTEMD_PATH, "from cron's service"
    # If PATH is a guess, a program in one of these folders may be one that cron found.
    folders = () if is_certain else f"{SYSTEMD_PATH}:/snap/bin:{own_path}".split(":")
    doubtful = {folder for folder in folders if folder.startswith("/")} - {*path.split(":")}
    return CronEnvironment(path, source, is_cronie, tuple(sorted(doubtful)))


def _daemon_of_unit(root: Path) -> _Daemon | None:
    """Return how systemd starts cron, by its unit with the drop-ins and environment files."""
    files = [
        ImportFile(f"/{file.relative_to(root)}", _bytes(file))
        for folder in _UNIT_FOLDERS
        for pattern in ("cron*.service", "cron*.service.d/*.conf", "service.d/*.conf")
        for file in sorted((root / folder / "systemd/system").glob(pattern))
    ]
    units = units_of(files, "latin-1") if files else {}
    for name in UNITS:
        unit = units.get(UnitId(f"{name}.service"), Unit())
        if command := unit.last("Service", "ExecStart"):
            variables = _assignments(" ".join(unit.all("Service", "Environment")))
            for file in unit.all("Service", "EnvironmentFile"):
                variables |= _variables_in(root / file.lstrip("-/"))
            return _daemon(command, variables)
    return None


def _usual_daemon(root: Path, release: dict[str, str], *, is_cronie: bool) -> _Daemon:
    """Return how a machine's distribution starts cron."""
    if is_cronie:
        return _daemon("/usr/sbin/crond $CRONDARGS", _variables_in(root / "etc/sysconfig/crond"))
    version = release.get("VERSION_ID", _FIRST_UBUNTU_WITH_P)
    option = "-P" if release.get("ID") == "ubuntu" and version >= _FIRST_UBUNTU_WITH_P else ""
    return _daemon(f"/usr/sbin/cron {option} $EXTRA_OPTS", _variables_in(root / "etc/default/cron"))


def _daemon(command: str, variables: dict[str, str]) -> _Daemon:
    expanded = re.sub(r"\$\{?(\w+)\}?", lambda name: variables.get(name[1], ""), command)
    return _Daemon(_words(expanded), variables)


def _cronie_path(root: Path, daemon: _Daemon) -> str:
    """Return the value that is compiled into cronie, or else that of its current version."""
    program = _bytes(root / "".join(daemon.words[:1]).lstrip("-@:+!/"))
    is_short = f"{PATH}\0".encode() in program and CRONIE_PATH.encode() not in program
    return PATH if is_short else CRONIE_PATH


def _variables_in(file: Path) -> dict[str, str]:
    lines = _bytes(file).decode(errors="replace").replace("\\\n", "").splitlines()
    matches = (re.fullmatch(r"\s*(\w+)\s*=(.*)", line) for line in lines)
    return {match[1]: " ".join(_words(match[2])) for match in matches if match}


def _assignments(text: str) -> dict[str, str]:
    return {name: value for name, _, value in (word.partition("=") for word in _words(text))}


def _words(text: str) -> list[str]:
    with suppress(ValueError):
        return shlex.split(text)
    return text.split()


def _bytes(file: Path) -> bytes:
    with suppress(OSError):
        return file.read_bytes()
    return b""
