"""The shim: a small program that starts one command and terminates its whole process tree.

On Linux the shim is a child subreaper, so every descendant of the command stays its descendant,
even after `setsid` or a double fork. That needs neither root nor control groups. Elsewhere it
cannot find a process that did both, but reports it if it holds the command's output open.

The shim outlives the node or worker that started it, and terminates the command when that parent
dies, asks for it, or lets the command's lease expire. `process.py` is the parent's side.

It runs in a new interpreter for every command, so it imports only what loads quickly.
"""

from __future__ import annotations

import fcntl
import marshal
import os
import select
import time

from engine.core.system.processes import Stat, become_subreaper, descendants, processes, send

TYPE_CHECKING = False
if TYPE_CHECKING:
    import signal
    from typing import Any
else:
    import _signal as signal  # `signal` imports `enum`, which takes as long as all the rest

GRACE_S = 3.0
"""The most that remains of a grace period once the parent has died, as its restart must wait."""
GIVE_UP_S = 0.5
"""Time after SIGKILL until processes that the shim may not signal are reported as survivors."""
POLL_S = 0.05
PARENT_POLL_S = 1.0
TERMINATE = b"-1\n"
"""Message to stop the command. Any other line is the lease's `time.monotonic()` expiry."""
TIMEOUT, EXPIRED, STOPPED = "timeout", "expired", "stopped"


class Shim:
    """Supervises one command: enforces its timeout and lease, and terminates its processes.

    Args:
        control: a socket connected to the parent process.
        spec: the command's arguments, environment, user and limits, as written by the parent.
    """

    def __init__(self, control: int, spec: dict[str, Any]):
        self._control = control
        self._spec = spec
        self._lease_until: float = spec["lease_until"]
        self._received = b""
        self._pid = 0
        self._status: int | None = None
        self._cpu_s = 0.0
        self._kill_at = 0.0
        self._is_subreaper = become_subreaper()
        self._wakeup, wakeup = os.pipe()
        os.set_blocking(wakeup, False)
        signal.set_wakeup_fd(wakeup, warn_on_full_buffer=False)
        # Unlike ignored signals, handlers are not inherited by the command.
        for number in (signal.SIGCHLD, signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
            signal.signal(number, lambda _number, _frame: None)

    def run(self) -> dict[str, Any]:
        """Run the command, and return how it ended, as the fields of an `Exit`."""
        try:
            if self._spec["lock_file"]:
                lock = os.open(self._spec["lock_file"], os.O_RDONLY | os.O_CREAT, 0o600)
                fcntl.flock(lock, fcntl.LOCK_SH)
            if reason := self._wait(0):
                return {"reason": reason, "error": "it was stopped before it began"}
            self._start()
        except OSError as error:
            return {"error": str(error)}
        timeout_at = time.monotonic() + self._spec["timeout_s"]
        while self._status is None and not reason:
            reason = self._wait(timeout_at - time.monotonic())
            self._reap()
            if not reason and time.monotonic() >= timeout_at:
                reason = TIMEOUT
        if self._status is not None:
            if self._status >= 0:  # as with cron, its background processes keep running
                return {"status": self._status, "cpu_s": self._cpu_s}
            reason = ""  # it was killed, so any remaining children are unintended
        has_survivors = not self._terminate()
        result = {"status": self._status, "cpu_s": self._cpu_s, "reason": reason}
        return result | {"has_survivors": has_survivors}

    def _start(self) -> None:
        """Start the command, or raise `OSError`."""
        if not self._is_subreaper:
            processes()  # fails if the command's processes could not be found to terminate them
        errors, error_sink = os.pipe()
        self._pid = os.fork()
        if not self._pid:
            try:
                _execute(self._spec)
            except (OSError, ValueError) as error:
                os.write(error_sink, str(error).encode(errors="replace"))
            finally:
                os._exit(127)
        for descriptor in (error_sink, *self._spec["files"]):
            os.close(descriptor)
        if message := os.read(errors, 1000):
            os.waitpid(self._pid, 0)
            raise OSError(message.decode(errors="replace"))

    def _wait(self, seconds: float) -> str:
        """Wait for a signal or message. Return why the command must end, or "" if it need not."""
        seconds = min(seconds, PARENT_POLL_S, self._lease_until - time.monotonic())
        poller = select.poll()  # `select` cannot take the high descriptors of a busy node
        poller.register(self._control, select.POLLIN)
        poller.register(self._wakeup, select.POLLIN)
        for descriptor, _ in poller.poll(max(0, seconds) * 1000):
            try:
                data = os.read(descriptor, 1 << 16)
            except ConnectionError:
                return STOPPED
            if descriptor == self._control:
                *lines, self._received = (self._received + (data or TERMINATE)).split(b"\n")
                if TERMINATE.strip() in lines:
                    return STOPPED
                if lines:
                    self._lease_until = float(lines[-1])
        if os.getppid() != self._spec["parent"]:  # a fork of it may still hold the socket open
            return STOPPED
        return EXPIRED if time.monotonic() >= self._lease_until else ""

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
            if pid == self._pid and self._status is None:
                self._status = os.waitstatus_to_exitcode(status)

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
        if os.getppid() != self._spec["parent"]:
            self._kill_at = min(self._kill_at, time.monotonic() + GRACE_S)
        return time.monotonic() - self._kill_at

    def _is_output_open(self) -> bool:
        """Return whether a process that could not be found still holds the command's output."""
        os.closerange(1, 3)
        poller = select.poll()
        poller.register(self._spec["readers"][0], select.POLLHUP)
        return not poller.poll(GIVE_UP_S * 1000)

    def _signal_group(self, number: int) -> None:
        assert self._status is None, "the id of the group may have been reused"
        try:
            os.killpg(self._pid, number)
        except OSError:  # the group is empty, or belongs to another user
            return


def _execute(spec: dict[str, Any]) -> None:
    """Replace the forked child with the command."""
    os.setpgid(0, 0)
    os.umask(0o022)
    for number in (signal.SIGPIPE, signal.SIGXFSZ):  # which Python ignores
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


def main(control: int, spec_file: int) -> None:
    """Run the command that a file describes, and report to the parent how it ended."""
    with open(spec_file, "rb") as file:
        spec = marshal.load(file)  # noqa: S302  # written by the parent
    for descriptor in (control, *spec["readers"]):
        os.set_inheritable(descriptor, False)
    result = Shim(control, spec).run()
    try:
        if spec["script_folder"]:  # the parent may not live to remove it
            import shutil

            shutil.rmtree(spec["script_folder"], ignore_errors=True)
        os.write(control, marshal.dumps(result))
    finally:
        os._exit(0)  # even if the parent has exited
