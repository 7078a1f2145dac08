"""The shim: a small program that starts one command and terminates its whole process tree.

On Linux the shim is a child subreaper, so every descendant of the command stays its descendant,
even after `setsid` or a double fork. That needs neither root nor control groups. Elsewhere it
cannot find a process that did both, but reports it if it holds the command's output open.

The shim outlives the node or worker that owns it, and terminates the command when that owner dies,
requests it, or lets the command's lease expire. A worker's command first waits for a successor; see
`succession.py`. `process.py` is the owner's side.

Every shim is a fork of `fork_server.py`, so this module imports only what is small.
"""

from __future__ import annotations

import fcntl
import marshal
import os
import select
import sys
import time

from engine.core.system.descriptors import receive_descriptors
from engine.core.system.processes import Stat, become_subreaper, descendants, processes, send
from engine.dispatch.commands.succession import Succession

TYPE_CHECKING = False
if TYPE_CHECKING:
    import signal
    import socket
    from typing import Any, NoReturn
else:
    import _signal as signal  # `signal` imports `enum`, which takes as long as all the rest

GRACE_S = 3.0
"""The most that remains of a grace period once the owner has died, as its restart must wait."""
GIVE_UP_S = 0.5
"""Time after SIGKILL until processes that the shim may not signal are reported as survivors."""
BACKGROUND_WAIT_S = 30.0
"""How long the background processes of a command may take to finish after its success."""
LAST_OUTPUT_S = 0.5
"""The same after its failure."""
POLL_S = 0.05
OWNER_POLL_S = 1.0
FIRST_FILE = 40
"""The descriptor at which a command finds the first of its extra files. The others follow it.

Scripts rarely use these numbers for their own files, and the shim's descriptors are all lower.
"""
TERMINATE = b"-1\n"
"""Message to stop the command. Another number is the lease's `time.monotonic()` expiry."""
CANCELLED_LEASE = -2.0
"""The expiry of a lease that was revoked because its run was cancelled."""
INTERRUPTED_SUFFIX = ".interrupted"
"""Added to the path of `CHRONOS_OUTPUT`, it names a file that exists while a command is terminated
although its run goes on. A command that follows work elsewhere then leaves that work running."""
RECORDED = b"recorded\n"
"""Message that the worker has the result on its disk, so that no successor needs it."""
TIMEOUT, EXPIRED, STOPPED = "timeout", "expired", "stopped"
ABANDONED, SHUT_DOWN = "abandoned", "shut down"
_RESET_SIGNALS = signal.valid_signals() - {signal.SIGKILL, signal.SIGSTOP}
"""A command must not inherit what Python ignores, or what the shell that started Chronos did."""
_SHUT_WR = 1
_RSS_UNIT = 1 if sys.platform == "darwin" else 1024


class Shim:
    """Supervises one command: enforces its timeout and lease, and terminates its processes.

    Creating it waits for the command, after all preparation that does not depend on the command.

    Args:
        control: a socket connected to the owner.
        owner_lock: a file that is locked for as long as the owner is alive.
    """

    def __init__(self, control: socket.socket, owner_lock: int):
        self._control = control
        self._owner_lock = owner_lock
        self._received = b""
        self._pid = 0
        self._status: int | None = None
        self._cpu_s = 0.0
        self._memory_bytes = 0
        self._kill_at = 0.0
        self._is_cancelled = False
        self._is_subreaper = become_subreaper()
        self._wakeup, wakeup = os.pipe()
        os.set_blocking(wakeup, False)
        signal.set_wakeup_fd(wakeup, warn_on_full_buffer=False)
        signal.signal(signal.SIGCHLD, lambda _number, _frame: None)
        self._succession: Succession | None = None
        self._lease_until = float("inf")
        # A fork copies each page that it first writes. These calls do that ahead of the fire time.
        self._poll(control, 0)
        self._is_owner_alive()
        self._reap()
        self._spec, self._kept = _receive_command(control)
        self._began_at = time.monotonic()
        self._lease_until = self._spec["lease_until"]

    def run(self) -> None:
        """Run the command, and report how it ended, as the fields of an `Exit`."""
        result = self._supervise() | {"cpu_s": self._cpu_s, "memory_bytes": self._memory_bytes}
        if folder := self._spec["script_folder"]:  # the owner may not live to remove it
            import shutil

            shutil.rmtree(folder, ignore_errors=True)
        is_recorded = False
        try:
            if self._succession is None:
                self._control.sendall(marshal.dumps(result))
                is_recorded = self._is_owner_alive()
            else:
                is_recorded = self._report_to_any_worker(self._succession, result)
        finally:
            if not is_recorded and os.path.exists(path := self._spec["output_file"]):
                os.unlink(path)

    def _report_to_any_worker(self, succession: Succession, result: dict[str, Any]) -> bool:
        """Return whether a worker has recorded the result. If none does, save it in a file."""
        facts = self._facts() | {"exit": result}
        os.closerange(1, 3)  # so that the worker sees the end of the output
        try:
            while succession.listener or not self._is_recorded(result):
                if succession.save(facts) and not succession.has_secrets:  # the file has it all
                    return False
                if not self._wait_for_successor(succession, facts):
                    return False
        finally:
            succession.withdraw()
        return True

    def _is_recorded(self, result: dict[str, Any]) -> bool:
        """Send the result to the owner, and wait until that has recorded it or has gone."""
        received = b""
        try:
            self._control.sendall(marshal.dumps(result))
            self._control.shutdown(_SHUT_WR)
            while data := self._control.recv(1 << 12):
                if (received := received[-len(RECORDED) :] + data).endswith(RECORDED):
                    return True
        except OSError:
            return False
        return False

    def _wait_for_successor(self, succession: Succession, facts: dict[str, Any]) -> bool:
        if not succession.listener:
            succession.offer()
        while (listener := succession.listener) is not None:
            seconds = max(0, succession.deadline - time.monotonic())
            if not select.select([listener], [], [], seconds)[0]:
                return False
            self._accept(succession, facts)
        return True

    def _accept(self, succession: Succession, facts: dict[str, Any]) -> None:
        if owner := succession.accept(facts):
            self._control.close()
            os.close(self._owner_lock)
            (self._control, self._owner_lock), self._received = owner, b""

    def _facts(self) -> dict[str, Any]:
        """Return what a successor needs to know about the command, apart from its files."""
        return {
            "pid": os.getpid(),
            "age_s": time.monotonic() - self._began_at,
            "lease_until": self._lease_until,
            "output_file": self._spec["output_file"],
            "script_folder": self._spec["script_folder"],
        }

    def _supervise(self) -> dict[str, Any]:
        try:
            if self._spec["lock_file"]:
                lock = os.open(self._spec["lock_file"], os.O_RDONLY | os.O_CREAT, 0o600)
                fcntl.flock(lock, fcntl.LOCK_SH)
                if self._spec["handover_path"]:
                    self._succession = Succession(self._spec, self._kept, lock)
            if reason := self._wait(0):
                return {"reason": reason, "error": "it was stopped before it began"}
            self._start()
        except (OSError, ValueError) as error:
            return {"error": str(error)}
        timeout_at = time.monotonic() + self._spec["timeout_s"]
        while self._status is None and not reason:
            reason = self._wait(timeout_at - time.monotonic())
            self._reap()
            if not reason and time.monotonic() >= timeout_at:
                reason = TIMEOUT
        is_cut_short = reason == SHUT_DOWN and self._status != 0  # it got the same signal
        has_unfinished_work = False
        if self._status is not None and not is_cut_short:
            if self._status in self._spec["daemon_statuses"] or not self._has_processes():
                return {"status": self._status}
            if self._status in self._spec["success_statuses"]:
                left_s = timeout_at - time.monotonic()
                reason = self._wait_for_background(min(BACKGROUND_WAIT_S, left_s))
                has_unfinished_work = not reason and self._has_background()
            else:  # a process such as `tee` may still be writing the cause of the failure
                self._wait_for_background(LAST_OUTPUT_S)
                reason = ""
        is_interrupted = reason not in ("", TIMEOUT) and not self._is_cancelled
        has_survivors = not (self._interrupt() if is_interrupted else self._terminate())
        return {
            "status": self._status,
            "reason": reason,
            "has_survivors": has_survivors,
            "has_unfinished_work": has_unfinished_work,
        }

    def _has_processes(self) -> bool:
        """Return whether the command may have left a process. Only a subreaper knows that."""
        return self._reap() or not self._is_subreaper

    def _has_background(self) -> bool:
        """Return whether any of them is at work. One that has left the session is a daemon."""
        tree = descendants(os.getpid()).values()
        return any(stat.session == os.getpid() and not stat.is_zombie for stat in tree)

    def _wait_for_background(self, seconds: float) -> str:
        """Let background processes finish. Return why that was interrupted, or ""."""
        give_up_at = time.monotonic() + seconds
        while self._has_background() and time.monotonic() < give_up_at:
            if reason := self._wait(POLL_S):
                return reason
            self._reap()
        return ""

    def _start(self) -> None:
        """Start the command, or raise `OSError` or `ValueError`."""
        if not self._is_subreaper:
            processes()  # fails if the command's processes could not be found to terminate them
        needs_fork = self._spec["user"] or self._spec["cgroup_file"]
        self._pid = _fork_command(self._spec) if needs_fork else _spawn_command(self._spec)
        os.closerange(FIRST_FILE, FIRST_FILE + self._spec["files"])

    def _wait(self, seconds: float) -> str:
        """Wait for a signal or message. Return why the command must end, or "" if it need not."""
        if self._succession and self._succession.listener:
            return self._wait_without_owner(self._succession, seconds)
        if self._control.fileno() in self._poll(self._control, seconds):
            try:
                data = self._control.recv(1 << 16)
            except ConnectionError:
                data = b""
            if not data:
                return self._lose_owner()
            *lines, self._received = (self._received + data).split(b"\n")
            if TERMINATE.strip() in lines:
                self._is_cancelled = True
                return STOPPED
            if lines:
                self._lease_until = float(lines[-1])
                self._is_cancelled = self._lease_until == CANCELLED_LEASE
        if not self._is_owner_alive():  # a fork of it may still hold the socket open
            return self._lose_owner()
        return EXPIRED if time.monotonic() >= self._lease_until else ""

    def _wait_without_owner(self, succession: Succession, seconds: float) -> str:
        assert succession.listener is not None
        ready = self._poll(
            succession.listener, min(seconds, succession.deadline - time.monotonic())
        )
        if signal.SIGTERM in ready.get(self._wakeup, b""):
            return SHUT_DOWN
        if succession.listener.fileno() in ready:
            self._accept(succession, self._facts())
        return ABANDONED if time.monotonic() >= min(self._lease_until, succession.deadline) else ""

    def _poll(self, channel: socket.socket, seconds: float) -> dict[int, bytes]:
        """Wait for a socket or a signal. Return the ready descriptors, with any signals."""
        seconds = min(seconds, OWNER_POLL_S, self._lease_until - time.monotonic())
        poller = select.poll()
        poller.register(channel, select.POLLIN)
        poller.register(self._wakeup, select.POLLIN)
        return {
            descriptor: os.read(descriptor, 1 << 16) if descriptor == self._wakeup else b""
            for descriptor, _ in poller.poll(max(0, seconds) * 1000)
        }

    def _lose_owner(self) -> str:
        """Begin to wait for a successor. Return why the command must end if that is impossible."""
        if self._succession is None or not self._pid:
            return STOPPED
        try:
            self._succession.offer()
        except OSError:
            return STOPPED
        return ""

    def _is_owner_alive(self) -> bool:
        try:
            fcntl.lockf(self._owner_lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except OSError:
            return True
        return False

    def _reap(self) -> bool:
        """Reap the children that have exited, and return whether any are left."""
        while True:
            try:
                pid, status, usage = os.wait4(-1, os.WNOHANG)
            except ChildProcessError:
                return False
            if not pid:
                return True
            self._cpu_s += usage.ru_utime + usage.ru_stime
            self._memory_bytes = max(self._memory_bytes, usage.ru_maxrss * _RSS_UNIT)
            if pid == self._pid and self._status is None:
                self._status = os.waitstatus_to_exitcode(status)

    def _interrupt(self) -> bool:
        """Do what `_terminate` does, and let the command see that its run goes on without it."""
        if not self._spec["output_file"]:
            return self._terminate()
        marker = self._spec["output_file"] + INTERRUPTED_SUFFIX
        try:
            os.close(os.open(marker, os.O_CREAT | os.O_EXCL, 0o600))
        except OSError:  # such as on a full disk, which must not keep the command running
            return self._terminate()
        has_ended = self._terminate()
        if os.path.isfile(marker):  # unless the command has removed it
            os.unlink(marker)
        return has_ended

    def _terminate(self) -> bool:
        """Send SIGTERM and then SIGKILL, and return whether every process has ended."""
        self._kill_at = time.monotonic() + self._spec["grace_s"]
        tree = descendants(os.getpid())
        if self._spec["is_sandbox"]:  # SIGTERM to bubblewrap would kill all inside it at once
            # So would its exit, which follows that of the command's first process.
            if bubblewrap := tree.pop(self._pid, None):
                send({self._pid: bubblewrap}, signal.SIGSTOP)
        elif self._status is None:  # unlike `send`, this reaches a process that is being forked
            tree = {pid: stat for pid, stat in tree.items() if stat.group != self._pid}
            self._signal_group(signal.SIGTERM)
            self._signal_group(signal.SIGCONT)
        send(tree, signal.SIGTERM)
        send(tree, signal.SIGCONT)
        if not self._is_subreaper:
            return self._wait_for_orphans(tree)
        while self._reap():
            if self._spec["is_sandbox"]:
                self._resume_empty_sandbox()
            if (overdue_s := self._overdue_s()) >= 0:
                tree = descendants(os.getpid())
                is_killable = send(tree, signal.SIGKILL) and tree
                if not is_killable and overdue_s > GIVE_UP_S:
                    return not self._reap()
            if select.select([self._wakeup], [], [], POLL_S)[0]:
                os.read(self._wakeup, 1 << 16)
        return True

    def _resume_empty_sandbox(self) -> None:
        """Let bubblewrap exit once all processes inside it have ended."""
        tree = descendants(os.getpid())
        if all(stat.is_zombie for pid, stat in tree.items() if pid != self._pid):
            send(tree, signal.SIGCONT)

    def _wait_for_orphans(self, tree: dict[int, Stat]) -> bool:
        """Finish `_terminate` by polling the process table, as orphans are not our children."""
        while True:
            tree = descendants(os.getpid(), known=tree)
            if not self._reap() and all(stat.is_zombie for stat in tree.values()):
                return not self._is_output_open()
            if (overdue_s := self._overdue_s()) >= 0:
                is_killable = send(tree, signal.SIGKILL) and tree
                if not is_killable and overdue_s > GIVE_UP_S:
                    return False
            time.sleep(POLL_S)

    def _overdue_s(self) -> float:
        """Return the seconds since the grace period ended, which are negative while it lasts."""
        if not self._is_owner_alive():
            self._kill_at = min(self._kill_at, time.monotonic() + GRACE_S)
        return time.monotonic() - self._kill_at

    def _is_output_open(self) -> bool:
        """Return whether a process that could not be found still holds the command's output."""
        os.closerange(1, 3)
        poller = select.poll()
        poller.register(self._kept[0], select.POLLHUP)
        return not poller.poll(GIVE_UP_S * 1000)

    def _signal_group(self, number: int) -> None:
        assert self._status is None, "the id of the group may have been reused"
        try:
            os.killpg(self._pid, number)
        except OSError:  # the group is empty, or belongs to another user
            return


def _spawn_command(spec: dict[str, Any]) -> int:
    """Start a command without copying this process, and return its process ID.

    glibc leaves its two internal signals ignored in the command, which programs cannot use anyway.
    """
    arguments, environment = spec["arguments"], spec["environment"]
    return os.posix_spawn(
        arguments[0], arguments, environment, setpgroup=0, setsigdef=_RESET_SIGNALS
    )


def _fork_command(spec: dict[str, Any]) -> int:
    """Start a command that must first change its user or cgroup, and return its process ID."""
    errors, error_sink = os.pipe()
    pid = os.fork()
    if not pid:
        try:
            _execute(spec)
        except (OSError, ValueError) as error:
            os.write(error_sink, str(error).encode(errors="replace"))
        finally:
            os._exit(127)
    os.close(error_sink)
    if message := os.read(errors, 1000):
        os.waitpid(pid, 0)
        raise OSError(message.decode(errors="replace"))
    return pid


def _execute(spec: dict[str, Any]) -> None:
    """Replace the forked child with the command."""
    os.setpgid(0, 0)
    for number in _RESET_SIGNALS:
        signal.signal(number, signal.SIG_DFL)
    if spec["cgroup_file"]:
        with open(spec["cgroup_file"], "wb") as members:
            members.write(b"%d" % os.getpid())
    if spec["user"]:
        uid, gid, groups = spec["user"]
        os.setgroups(groups)
        os.setgid(gid)
        os.setuid(uid)
    # runs the job's command
    os.execve(spec["arguments"][0], spec["arguments"], spec["environment"])  # noqa: S606


def run_shim(control: socket.socket, owner_lock: int) -> NoReturn:
    """In a new fork, wait for a command, run it, and report to the owner how it ended."""
    try:
        os.setsid()
        os.umask(0o022)
        Shim(control, owner_lock).run()
    except ConnectionError:  # the owner has exited, or does not need this shim
        pass
    except BaseException as error:
        sys.excepthook(type(error), error, error.__traceback__)
    finally:
        os._exit(0)


def _receive_command(control: socket.socket) -> tuple[dict[str, Any], list[int]]:
    """Install a command's files, and return its description and the descriptors to keep.

    These begin with the read ends of its output, so that it gets no SIGPIPE if the owner dies.
    """
    size, (spec_file, *descriptors) = receive_descriptors(control)
    spec = marshal.loads(os.read(spec_file, size))  # noqa: S302  # written by the owner
    os.close(spec_file)
    targets = [0, 1, 2, *range(FIRST_FILE, FIRST_FILE + spec["files"])]
    for descriptor, target in zip(descriptors, targets, strict=False):
        os.dup2(descriptor, target)
        os.close(descriptor)
    return spec, descriptors[len(targets) :]
