"""The worker process, its faults, and the planned restart of a node."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

from tests.kit.cluster import ROOT, wait_for
from tests.torture.faults import Fault, FaultContext, fault
from tests.torture.features.workload import WORKER_LABELS
from tests.torture.nodes import KEY, PATIENCE_S, Node

ABILITY = "commands"
"""The capability that these faults need. Torture tests without commands omit them."""


class Worker:
    """A `chronos worker` process. Its folder is retained across restarts."""

    def __init__(self, folder: Path, nodes: list[Node]):
        folder.mkdir()
        self._log = folder / "worker.log"
        labels = ",".join(f"{name}={value}" for name, value in WORKER_LABELS.items())
        self._command = [sys.executable, "-m", "app.cli.serve", "worker", "--name", "w1"]
        self._command += ["--labels", labels, "--commands", "host", "--grace", "3s"]
        self._command += ["--data-dir", str(folder), *(f"--node=http://{n.http}" for n in nodes)]
        self._process: subprocess.Popen[bytes] | None = None
        self.crashes: list[str] = []

    def start(self) -> None:
        if self._process is None:
            environment = os.environ | {"CHRONOS_API_KEY": KEY}
            with self._log.open("ab") as log:
                self._process = subprocess.Popen(
                    self._command, cwd=ROOT, env=environment, stdout=log, stderr=log
                )

    def stop(self, signal_number: int = signal.SIGTERM) -> None:
        """Signal only the worker itself: ending its commands is the product's job."""
        process, self._process = self._process, None
        if process is None:
            return
        if (code := process.poll()) is not None:
            self.crashes.append(f"the worker exited unexpectedly with {code}")
        process.send_signal(signal_number)
        try:
            process.wait(PATIENCE_S)
        except subprocess.TimeoutExpired:
            self.crashes.append(f"the worker did not stop within {PATIENCE_S:.0f} s")
            process.kill()
            process.wait()


@dataclass(kw_only=True)
class FieldWithWorker(FaultContext):
    worker: Worker


@fault("kill-worker", ABILITY)
class KillWorker(Fault):
    breaks = False
    holds_s = (0.1, 6.0)
    signal_number = signal.SIGKILL

    def begin(self, field: FaultContext) -> str:
        assert isinstance(field, FieldWithWorker)
        self._worker = field.worker
        self._worker.stop(self.signal_number)
        return f"the worker ended after {self.signal_number.name}"

    def heal(self, field: FaultContext) -> str:
        self._worker.start()
        return "started the worker"


@fault("restart-worker", ABILITY)
class RestartWorker(KillWorker):
    signal_number = signal.SIGTERM


@fault("restart-leader", ABILITY)
class RestartLeader(Fault):
    """Sends SIGTERM to the leader, which hands over and drains its commands."""

    holds_s = (0.5, 3.0)

    def begin(self, field: FaultContext) -> str:
        self._node = field.spared(field.leader())
        field.hurt.append(self._node)
        self._node.terminate()
        return f"{self._node.name} ended after SIGTERM"

    def heal(self, field: FaultContext) -> str:
        self._node.start()
        wait_for(self._node.status, PATIENCE_S, f"{self._node.name} responds again")
        field.hurt.remove(self._node)
        return f"started {self._node.name}"
