"""Runs `chronos worker` as a process that tests can start and kill."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any

from tests.kit.cluster import PATIENCE_S, ROOT, Node


class WorkerProcess:
    """A worker for the given nodes, labelled pool=NAME. Its directory survives restarts.

    Args:
        module: the module to run, either the real program or a stub that executes nothing.
    """

    def __init__(self, folder: Path, name: str, *nodes: Node, pool: str = "test", module: str = ""):
        self.name, self._folder = name, folder / name
        self._module = module or "app.cli.serve"
        self._arguments = ["worker", "--name", name, "--labels", f"pool={pool}"]
        self._arguments += ["--commands", "host", "--concurrency", "32", "--grace", "10s"]
        self._arguments += ["--data-dir", str(self._folder)]
        for node in nodes:
            self._arguments += ["--node", node.url]
        self._process: Any = None
        self.source = ROOT

    def start(self, *flags: str, **environment: str) -> WorkerProcess:
        self._folder.mkdir(parents=True, exist_ok=True)
        with (self._folder / "worker.log").open("ab") as log:
            if Node.forks and self.source == ROOT:
                self._process = Node.forks.start(
                    self._module, [*self._arguments, *flags], log, **environment
                )
            else:
                command = [sys.executable, "-m", self._module, *self._arguments, *flags]
                self._process = subprocess.Popen(
                    command, cwd=self.source, stdout=log, stderr=log, env=os.environ | environment
                )
        return self

    def kill(self) -> None:
        """Kill the worker with SIGKILL."""
        os.kill(self._process.pid, signal.SIGKILL)
        self._process.wait()

    def stop(self, number: int = signal.SIGTERM) -> int:
        """Stop the worker with a signal and return its exit code."""
        if self._process.poll() is None:
            os.kill(self._process.pid, number)
        return int(self._process.wait(PATIENCE_S))

    def log(self) -> str:
        return (self._folder / "worker.log").read_text(errors="replace")
