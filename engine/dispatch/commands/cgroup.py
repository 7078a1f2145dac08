"""Linux control groups (v2), which limit the total resources of a sandbox's processes.

Chronos can create them as root, or in a systemd unit with `Delegate=yes` and `DelegateSubgroup=`.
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
_SELF_CGROUP: Final = Path("/proc/self/cgroup")
_CONTROLLERS: Final = ("cpu", "memory", "pids")
_FOLDER: Final = "chronos-commands-"
_PERIOD_US: Final = 100_000
_QUOTA_US_MIN: Final = 1_000
_OVERHEAD_PROCESSES: Final = 8
"""Extra processes allowed for the sandbox itself and the programs that start it."""


class Cgroup:
    """A control group that limits the memory, CPU and processes of one command.

    Raises:
        OSError: this process is not permitted to create control groups.
    """

    def __init__(self, folder: Path, name: str, command: Command):
        self._path = folder / name
        self._path.mkdir()
        try:
            self._write("memory.max", command.memory << 20)
            with contextlib.suppress(OSError):  # the kernel may have swap accounting disabled
                self._write("memory.swap.max", 0)
            self._write("pids.max", command.processes + _OVERHEAD_PROCESSES)
            self._write(
                "cpu.max", f"{max(_QUOTA_US_MIN, round(command.cpus * _PERIOD_US))} {_PERIOD_US}"
            )
        except OSError:
            self.close()
            raise

    @property
    def members_file(self) -> str:
        """The file to which a process writes its id to join the group."""
        return str(self._path / "cgroup.procs")

    def add_process(self, process: int) -> None:
        """Move a process into the group, so that its future children are limited too."""
        self._write("cgroup.procs", process)

    @property
    def ran_out_of_memory(self) -> bool:
        """Whether the kernel killed a process in the group for exceeding the memory limit."""
        return self._read_counter("memory.events", "oom_kill") > 0

    @property
    def memory_bytes(self) -> int:
        """The group's peak memory use in bytes, or 0 if the kernel does not report it."""
        try:
            return int((self._path / "memory.peak").read_text())
        except OSError, ValueError:  # kernels before 5.19
            return 0

    def close(self) -> None:
        """Kill any remaining processes in the group, and remove it."""
        with contextlib.suppress(OSError):
            self._write("cgroup.kill", 1)
        _remove(self._path)

    def _read_counter(self, file: str, name: str) -> int:
        with contextlib.suppress(OSError, ValueError):
            lines = (self._path / file).read_text().splitlines()
            return int(dict(line.split() for line in lines).get(name, 0))
        return 0

    def _write(self, file: str, value: object) -> None:
        (self._path / file).write_text(str(value))


def folder_for_groups(root: Path = ROOT, self_cgroup: Path = _SELF_CGROUP) -> Path | None:
    """Return a directory in which to create cgroups, or None if cgroup v2 is unavailable."""
    for parent in _candidate_parents(root, self_cgroup):
        folder = parent / f"{_FOLDER}{os.getpid()}"
        try:
            _enable_controllers(parent)
            folder.mkdir(exist_ok=True)
            _enable_controllers(folder)
            _probe(folder)
        except OSError:
            continue
        for sibling in parent.glob(f"{_FOLDER}[0-9]*"):
            if not Path("/proc", sibling.name.removeprefix(_FOLDER)).exists():
                remove_left_over(sibling)
                _remove(sibling)
        return folder
    return None


def remove_left_over(folder: Path) -> None:
    """Remove the cgroups that still had a process when their command finished."""
    for entry in folder.iterdir():
        if entry.is_dir():
            _remove(entry)


def _remove(group: Path) -> None:
    with contextlib.suppress(OSError):  # the group is still in use
        group.rmdir()


def _probe(folder: Path) -> None:
    """Test adding a process to a cgroup. Some systems allow creating groups but not this."""
    group = Cgroup(folder, "trial", Command(run="true"))
    try:
        with subprocess.Popen(["/bin/cat"], stdin=subprocess.PIPE) as waiting:
            group.add_process(waiting.pid)
    finally:
        group.close()


def _candidate_parents(root: Path, self_cgroup: Path) -> Iterator[Path]:
    """Yield possible parent cgroups: this process's parent group, then the root."""
    if not (root / "cgroup.controllers").exists():
        return
    with contextlib.suppress(OSError):
        for line in self_cgroup.read_text().splitlines():
            number, _, path = line.split(":", 2)
            if number == "0" and path.strip("/"):
                yield (root / path.strip("/")).parent
    yield root


def _enable_controllers(folder: Path) -> None:
    """Enable the cpu, memory and pids controllers for a cgroup's children."""
    shared = folder / "cgroup.subtree_control"
    missing = set(_CONTROLLERS) - set(shared.read_text().split())
    if missing:
        shared.write_text(" ".join(f"+{name}" for name in sorted(missing)))
