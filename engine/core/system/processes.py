"""Lists and signals processes, and ties their lives to that of their parent.

The fork server of commands imports this module, so it imports only what is small.
"""

from __future__ import annotations

import errno
import os

from engine.core.system.libc import libc_function

TYPE_CHECKING = False
if TYPE_CHECKING:
    import signal
else:
    import _signal as signal  # `signal` imports `enum`, which takes as long as all the rest

HAS_PROC = os.path.exists("/proc/self/stat")
_PS = ("/bin/ps", "-A", "-o", "pid=", "-o", "ppid=", "-o", "stat=", "-o", "lstart=")
_PR_SET_PDEATHSIG = 1
_PR_SET_CHILD_SUBREAPER = 36


class Stat:
    """An entry of the process table. The process ID and `started` together identify it."""

    def __init__(self, parent: int, group: int, session: int, state: bytes, started: bytes):
        self.parent, self.group, self.session = parent, group, session
        self.is_zombie = state.startswith(b"Z")
        self.started = started


def processes() -> dict[int, Stat]:
    """Return all visible processes by ID.

    Raises:
        OSError: the system has neither `/proc` nor a working `ps`.
    """
    if not HAS_PROC:
        return _run_ps()
    stats = {}
    for name in os.listdir("/proc"):
        if name.isdecimal():
            try:
                stats[int(name)] = _read_proc(int(name))
            except OSError, ValueError:  # it has exited
                continue
    return stats


def _read_proc(pid: int) -> Stat:
    with open(f"/proc/{pid}/stat", "rb") as file:
        state, parent, group, session, *rest = file.read().rpartition(b")")[2].split()
    return Stat(int(parent), int(group), int(session), state, started=rest[15])


def start_time(pid: int) -> bytes:
    """Return a process's `Stat.started`. It is empty if the process or `/proc` does not exist."""
    try:
        return _read_proc(pid).started
    except OSError, ValueError:
        return b""


def _run_ps() -> dict[int, Stat]:
    import subprocess

    result = subprocess.run(_PS, capture_output=True, env={}, check=False)
    if result.returncode:
        raise OSError(f"ps cannot list processes: {result.stderr.decode(errors='replace')}")
    stats = {}
    for line in result.stdout.splitlines():
        number, parent, state, started = line.split(maxsplit=3)
        if pid := int(number):  # to the calls below, 0 would mean this process
            try:
                stats[pid] = Stat(int(parent), os.getpgid(pid), os.getsid(pid), state, started)
            except OSError:  # it has exited
                continue
    return stats


def descendants(ancestor: int, known: dict[int, Stat] | None = None) -> dict[int, Stat]:
    """Return the descendants of a process by ID.

    Orphans are included if they are in the ancestor's own session, or in an earlier result that is
    passed as `known`.
    """
    stats = processes()
    stats.pop(ancestor, None)
    started = {pid: stat.started for pid, stat in (known or {}).items()}
    tree = []
    children: dict[int, list[int]] = {}
    for pid, stat in stats.items():
        if ancestor in (stat.parent, stat.session) or started.get(pid) == stat.started:
            tree.append(pid)
        else:
            children.setdefault(stat.parent, []).append(pid)
    for pid in tree:
        tree.extend(children.pop(pid, ()))
    return {pid: stats[pid] for pid in tree}


def send(targets: dict[int, Stat], number: int) -> bool:
    """Signal the processes that still exist. Return False if permission is denied for any."""
    is_permitted = True
    for pid, stat in targets.items():
        try:
            _signal_process(pid, stat, number)
        except FileNotFoundError, ProcessLookupError, ValueError:
            continue
        except OSError:
            is_permitted = False
    return is_permitted


def _signal_process(pid: int, stat: Stat, number: int) -> None:
    if HAS_PROC:
        # Unlike the ID, this handle cannot come to mean another process after the check.
        handle = os.open(f"/proc/{pid}", os.O_RDONLY)
        try:
            if _read_proc(pid).started != stat.started:
                return
            if hasattr(signal, "pidfd_send_signal"):
                signal.pidfd_send_signal(handle, number)
                return
        except OSError as error:  # old kernels and some containers refuse the call
            if error.errno not in (errno.ENOSYS, errno.EPERM, errno.EBADF):
                raise
        finally:
            os.close(handle)
    os.kill(pid, number)


def become_subreaper(*, is_enabled: bool = True) -> bool:
    """Adopt orphaned descendants from now on. Return False if the system cannot do that."""
    return _prctl(_PR_SET_CHILD_SUBREAPER, is_enabled)


def exit_with_parent(parent: int) -> None:
    """On Linux, terminate this process when the parent's thread that started it exits."""
    _prctl(_PR_SET_PDEATHSIG, signal.SIGTERM)
    if os.getppid() != parent:  # it has exited already
        os.kill(os.getpid(), signal.SIGTERM)


def _prctl(option: int, value: int) -> bool:
    from ctypes import c_ulong

    prctl = libc_function("prctl")
    return prctl is not None and prctl(option, *map(c_ulong, (value, 0, 0, 0))) == 0
