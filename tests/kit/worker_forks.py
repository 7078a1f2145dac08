"""A node's SQL and task workers as forks, which saves their imports.

They are still separate processes that run the real program, but not children of the node. A node in
another process reaches the test's fork server through a `Relay`.
"""

from __future__ import annotations

import json
import os
import socket
import socketserver
import subprocess
import threading
from collections.abc import Callable
from contextlib import ExitStack, suppress
from functools import partial
from types import SimpleNamespace
from typing import Any

from app.node import worker_process
from engine.history.sandbox import processes
from tests.kit.forks import Forked, Forks, Server

MODULES = (
    *("engine.history.sandbox.published", "engine.history.sandbox.row_stream", "pandas"),
    *("app.features.reports.report_worker", "app.features.forecasts.forecast_worker"),
    *("app.features.advice.analysis_worker", "app.features.anomalies.analyst_worker"),
    *("app.features.autoscaling.evaluation", "app.features.backups.transfer", "scipy.stats"),
)
STARTERS = (processes, worker_process)
"""The modules that start workers."""
RELAY_VARIABLE = "WORKER_FORKS_RELAY"


class ForkedWorker(Forked):
    """Replaces `Popen` for `python -m MODULE` and `program(MODULE)`, with two pipes."""

    def __init__(self, server, errors, command, *, env, bufsize=-1, start_new_session=False, **_):
        module, *arguments = command[2 if command[1] == "-m" else 3 :]
        (child_input, stdin), (stdout, child_output) = os.pipe(), os.pipe()
        self.stdin = os.fdopen(stdin, "wb", bufsize)
        self.stdout = os.fdopen(stdout, "rb", bufsize)
        streams = [f"/proc/{os.getpid()}/fd/{end}" for end in (child_input, child_output)]
        pid = server.fork(module, arguments, [*streams, errors], env, start_new_session)
        os.close(child_input)
        os.close(child_output)
        super().__init__(server, pid)

    def __exit__(self, *_):
        self.stdout.close()
        with suppress(BrokenPipeError):
            self.stdin.close()
        self.wait()


def subprocess_with(popen: Callable[..., Any]) -> SimpleNamespace:
    """Return a replacement for the module `subprocess`."""
    return SimpleNamespace(**vars(subprocess) | {"Popen": popen})


class Relay:
    """Passes the requests of nodes to a fork server, through a socket that only this user opens."""

    def __init__(self, forks: Forks, path: str):
        self._forks, self._path = forks, path
        self._starting = threading.Lock()
        self._cleanup: ExitStack | None = None

    def variables(self) -> dict[str, str]:
        """Start if necessary, and return the variables with which a node uses the relay."""
        with self._starting:
            self._cleanup = self._cleanup or self._start()
        return {RELAY_VARIABLE: self._path}

    def _start(self) -> ExitStack:
        server = self._forks.server(0)
        server.wait_for_imports()  # a node would wait for them in its event loop

        class Handler(socketserver.StreamRequestHandler):
            def handle(self) -> None:
                with suppress(ConnectionError):  # the node was killed
                    if request := self.rfile.readline():
                        self.wfile.write(json.dumps(server.ask(json.loads(request))).encode())

        cleanup = ExitStack()
        listener = cleanup.enter_context(socketserver.UnixStreamServer(self._path, Handler))
        threading.Thread(target=listener.serve_forever, args=(0.5,), daemon=True).start()
        cleanup.callback(listener.shutdown)
        return cleanup

    def close(self) -> None:
        if self._cleanup:
            self._cleanup.close()


class RelayedServer(Server):
    """The fork server behind a `Relay`."""

    def __init__(self, path: str):
        self._path = path

    def ask(self, request: dict[str, Any]) -> Any:
        with socket.socket(socket.AF_UNIX) as relay:
            relay.connect(self._path)
            relay.sendall(json.dumps(request).encode() + b"\n")
            return json.loads(b"".join(iter(partial(relay.recv, 100), b"")))


def use_relay_if_named() -> None:
    """Have a node in this process, or in a fork of it, use the relay that its variables name."""

    def popen(command, **options):
        if not (path := os.environ.get(RELAY_VARIABLE)):
            return subprocess.Popen(command, **options)
        errors = os.devnull if "stderr" in options else f"/proc/{os.getpid()}/fd/2"
        return ForkedWorker(RelayedServer(path), errors, command, **options)

    for module in STARTERS:
        vars(module)["subprocess"] = subprocess_with(popen)
