"""Control groups of the kernel (v2), which bound all processes of a sandbox together.

This program may make some as root, and in a unit of systemd that has `Delegate=yes` and
`DelegateSubgroup=`.
"""

from __future__ import annotations

import contextlib
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from engine.model.targets.command import Command

ROOT: Final = Path("/sys/fs/cgroup")
_OWN: Final = Path("/proc/self/cgroup")
_NEEDED: Final = ("cpu", "memory", "pids")
_FOLDER: Final = "chronos-commands-"
_PERIOD_US: Final = 100_000
_LEAST_US: Final = 1_000
_BESIDE: Final = 8
"""Processes of the sandbox itself, and those that start it."""


class Cgroup:
    """A group for one command.

    Raises:
        OSError: this program may make none.
    """

    def __init__(self, folder: Path, name: str, command: Command):
        self._path = folder / name
        self._path.mkdir()
        try:
            self._write("memory.max", command.memory << 20)
            with contextlib.suppress(OSError):  # where the kernel counts no swap
                self._write("memory.swap.max", 0)
            self._write("pids.max", command.processes + _BESIDE)
            self._write(
                "cpu.max", f"{max(_LEAST_US, round(command.cpus * _PERIOD_US))} {_PERIOD_US}"
            )
        except OSError:
            self.close()
            raise

    @property
    def members_file(self) -> str:
        """The file to which a process writes its id to join the group."""
        return str(self._path / "cgroup.procs")

    def take(self, process: int) -> None:
        """Bound a process, and all that it starts from now on."""
        self._write("cgroup.procs", process)

    @property
    def ran_out_of_memory(self) -> bool:
        """Whether the kernel ended a process of it for its memory."""
        return self._counted("memory.events", "oom_kill") > 0

    @property
    def memory_bytes(self) -> int:
        """The most that it has had."""
        try:
            return int((self._path / "memory.peak").read_text())
        except (OSError, ValueError):  # kernels before 5.19
            return 0

    def close(self) -> None:
        """End what is left in it, and remove it."""
        with contextlib.suppress(OSError):
            self._write("cgroup.kill", 1)
        _remove(self._path)

    def _counted(self, file: str, name: str) -> int:
        with contextlib.suppress(OSError, ValueError):
            lines = (self._path / file).read_text().splitlines()
            return int(dict(line.split() for line in lines).get(name, 0))
        return 0

    def _write(self, file: str, value: object) -> None:
        (self._path / file).write_text(str(value))


def folder_for_groups(root: Path = ROOT, own: Path = _OWN) -> Path | None:
    """Where this program may make groups; None where it may not, or there is no version 2."""
    for place in _places(root, own):
        folder = place / f"{_FOLDER}{os.getpid()}"
        try:
            _share_out(place)
            folder.mkdir(exist_ok=True)
            _share_out(folder)
            _try_out(folder)
        except OSError:
            continue
        for other in place.glob(f"{_FOLDER}[0-9]*"):
            if not Path("/proc", other.name.removeprefix(_FOLDER)).exists():
                remove_left_over(other)
                _remove(other)
        return folder
    return None


def remove_left_over(folder: Path) -> None:
    """Remove groups whose last process had still to end when their command was over."""
    for one in folder.iterdir():
        if one.is_dir():
            _remove(one)


def _remove(group: Path) -> None:
    with contextlib.suppress(OSError):  # it is in use
        group.rmdir()


def _try_out(folder: Path) -> None:
    """Put a process into a group: some systems let one make groups, and do not let one in."""
    group = Cgroup(folder, "trial", Command(run="true"))
    try:
        with subprocess.Popen(["/bin/cat"], stdin=subprocess.PIPE) as waiting:
            group.take(waiting.pid)
    finally:
        group.close()


def _places(root: Path, own: Path) -> Iterator[Path]:
    """Beside the group of this program, and as root at the top."""
    if not (root / "cgroup.controllers").exists():
        return
    with contextlib.suppress(OSError):
        for line in own.read_text().splitlines():
            number, _, path = line.split(":", 2)
            if number == "0" and path.strip("/"):
                yield (root / path.strip("/")).parent
    yield root


def _share_out(folder: Path) -> None:
    """Have the groups in a folder be bounded in all that is needed."""
    shared = folder / "cgroup.subtree_control"
    missing = set(_NEEDED) - set(shared.read_text().split())
    if missing:
        shared.write_text(" ".join(f"+{name}" for name in sorted(missing)))
