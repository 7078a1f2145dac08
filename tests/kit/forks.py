"""Programs that start at once: forked from a process that has imported what they need.

Most of a node's start is Python importing it. `python -m tests.kit.forks MODULE...` imports once,
and then runs a module as `python -m` would, in a child for each request: with its own environment,
log, signals and exit code. Variables that Python reads as it begins, `PYTHON...`, are the server's.
"""

from __future__ import annotations

import atexit
import contextlib
import gc
import importlib
import itertools
import json
import os
import runpy
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import IO, Any

ROOT = Path(__file__).resolve().parents[2]
ONE_THREAD = {
    "OMP_NUM_THREADS": "1",
    "OPENBLAS_NUM_THREADS": "1",
    "JE_ARROW_MALLOC_CONF": "background_thread:false",
}
"""Else NumPy and Arrow begin threads when they are imported, and a fork would lose them."""
NODE_MODULES = (
    "app.node.process",
    "tests.kit.preload",
    "app.node.logs",
    "app.cli.cluster",
    "app.cli.console",
    "pandas",
)
"""What `chronos serve` imports. Arrow imports pandas when the history writes its first row."""


class Forked:
    """A process that a server started: what tests use of `subprocess.Popen`."""

    def __init__(self, server: Server, pid: int):
        self.pid = pid
        self.returncode: int | None = None
        self._server = server
        self._polling = threading.RLock()

    def poll(self) -> int | None:
        with self._polling:
            if self.returncode is None:
                self.returncode = self._server.ask({"ended": self.pid})
        return self.returncode

    def wait(self, timeout: float | None = None) -> int:
        end = None if timeout is None else time.monotonic() + timeout
        while (code := self.poll()) is None:
            if end is not None and time.monotonic() > end:
                raise subprocess.TimeoutExpired(f"process {self.pid}", timeout or 0)
            time.sleep(0.01)
        return code

    def send_signal(self, number: int) -> None:
        with self._polling:
            if self.poll() is None:  # until then, no other process can have its ID
                os.kill(self.pid, number)

    def terminate(self) -> None:
        self.send_signal(signal.SIGTERM)

    def kill(self) -> None:
        self.send_signal(signal.SIGKILL)


class Server:
    """A process that has imported modules, and is asked for children."""

    def __init__(self, modules: Sequence[str], environment: Mapping[str, str]):
        self._asked = threading.Lock()
        self._process = subprocess.Popen(
            [sys.executable, "-m", "tests.kit.forks", *modules],
            cwd=ROOT,
            env={**os.environ, **ONE_THREAD, **environment},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )

    def fork(self, module, arguments, streams, environment, new_session) -> int:
        """Start a module, and return its PID. `streams` are the paths of its standard streams."""
        request = {"module": module, "arguments": list(arguments), "streams": streams}
        request |= {"environment": environment, "new_session": new_session, "umask": _umask()}
        pid: int | None = self.ask(request)
        if pid is None:
            raise OSError(f"{module} could not be forked with the streams {streams}")
        return pid

    def wait_for_imports(self) -> None:
        self.ask({})

    def ask(self, request: dict[str, Any]) -> Any:
        stdin, stdout = self._process.stdin, self._process.stdout
        assert stdin is not None
        assert stdout is not None
        with self._asked:
            stdin.write(json.dumps(request).encode() + b"\n")
            stdin.flush()
            answer = stdout.readline()
        assert answer, "the process that starts others has ended"
        return json.loads(answer)

    def close(self) -> None:
        """It ends; what it started goes on, as it would without it."""
        self._process.communicate()


class Forks:
    """Starts programs whose imports take long; each server starts when it is first used.

    By default there are two, used in turn: children of one have the same hash seed, so replicas
    that depend on the order of a set would agree by chance.

    `environment` is for variables that take effect when a process starts, such as `LD_PRELOAD`.
    With `new_session`, each child leads its own session and process group.
    """

    def __init__(
        self,
        *modules: str,
        servers: int = 2,
        environment: Mapping[str, str] | None = None,
        new_session: bool = False,
    ):
        self._environment = environment or {}
        self._new_session = new_session
        self._modules = modules
        self._count = servers
        self._servers: dict[int, Server] = {}
        self._starting = threading.Lock()
        self._turns = itertools.count()

    def start(
        self, module: str, arguments: Sequence[str], log: IO[bytes], **environment: str
    ) -> Forked:
        """As `python -m module arguments` in the root folder, writing to the end of `log`."""
        server = self.server(next(self._turns) % self._count)
        streams = [os.devnull, log.name, log.name]
        pid = server.fork(module, arguments, streams, os.environ | environment, self._new_session)
        return Forked(server, pid)

    def server(self, number: int) -> Server:
        with self._starting:
            if number not in self._servers:
                self._servers[number] = Server(self._modules, self._environment)
            return self._servers[number]

    def close(self) -> None:
        for server in self._servers.values():
            server.close()
        self._servers = {}


def _umask() -> int:
    """Return this process's umask. `os.umask` would change it for the other threads."""
    return int(Path("/proc/self/status").read_text().partition("Umask:")[2].split()[0], 8)


def _serve() -> dict[str, Any] | None:
    """What a child was asked for, in the child; None in the server, once nobody asks any more."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # whoever asks decides when to end
    for line in sys.stdin:
        asked: dict[str, Any] = json.loads(line)
        if not asked:
            answer = None
        elif "ended" in asked:
            pid, status = os.waitpid(asked["ended"], os.WNOHANG)
            answer = os.waitstatus_to_exitcode(status) if pid else None
        elif (answer := _fork(*asked["streams"])) == 0:
            # Not what was before: a shell has what it runs in the background ignore it.
            signal.signal(signal.SIGINT, signal.default_int_handler)
            return asked
        sys.stdout.write(f"{json.dumps(answer)}\n")
        sys.stdout.flush()
    return None


def _fork(*paths: str) -> int | None:
    """Fork a child with these standard streams. They are open by the time this returns.

    Returns None if one cannot be opened, as when it belongs to a node that was just killed.
    """
    streams: list[int] = []
    pid = None
    with contextlib.suppress(OSError):
        for path in paths:
            streams.append(os.open(path, os.O_WRONLY | os.O_APPEND if streams else os.O_RDONLY))
        pid = os.fork()
    for number, stream in enumerate(streams):
        if pid == 0:
            os.dup2(stream, number)
        os.close(stream)
    return pid


def _become(asked: dict[str, Any]) -> None:
    """Run the module as if this process had been started for it."""
    if asked["new_session"]:
        os.setsid()
    os.umask(asked["umask"])
    os.environ.clear()
    os.environ.update(asked["environment"])
    time.tzset()
    module, arguments = asked["module"], asked["arguments"]
    sys.argv = [module, *arguments]
    sys.orig_argv = [sys.executable, "-m", module, *arguments]  # with it a node begins anew
    try:
        runpy.run_module(module, run_name="__main__", alter_sys=True)
    except SystemExit as ended:
        if isinstance(ended.code, int):
            _exit_without_teardown(ended.code)
        raise


def _exit_without_teardown(code: int) -> None:
    """Exit like Python, but without freeing every object, which copies the server's memory."""
    # Waits for threads that are not daemons.
    threading._shutdown()  # type: ignore[attr-defined]  # typeshed omits it
    atexit._run_exitfuncs()
    sys.stdout.flush()
    sys.stderr.flush()
    os._exit(code)


if __name__ == "__main__":
    gc.disable()  # a quarter of the time of these imports would go to collections
    for name in sys.argv[1:]:
        importlib.import_module(name)
    gc.freeze()  # so that the children's collections do not copy the shared pages
    gc.enable()
    threads = len(os.listdir("/proc/self/task"))
    assert threads == 1, f"one of {sys.argv[1:]} begins threads: {threads}"
    if wanted := _serve():
        _become(wanted)
