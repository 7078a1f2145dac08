"""Controls `chronos serve` processes and their clocks and disks, and queries them."""

from __future__ import annotations

import contextlib
import os
import shutil
import signal
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import httpx
import yaml

from tests.kit.cluster import ROOT, wait_for
from tests.kit.forks import Forked, Forks
from tests.torture.network import NodeNetwork

KEY = "torture-key-of-this-run"
SECRET = "torture-secret-of-this-run"
HEADERS = {"X-API-Key": KEY}
PATIENCE_S = 90.0
DISK_MEGABYTES = 96

HTTP = httpx.Client(
    headers=HEADERS, trust_env=False, limits=httpx.Limits(max_keepalive_connections=0)
)
Refused = (httpx.HTTPError, ValueError, KeyError)


def faketime_environment(library: Path, clock_file: Path) -> dict[str, str]:
    """Variables that shift a process's wall clock by the offset in `clock_file`."""
    return {
        "LD_PRELOAD": str(library),
        "FAKETIME_TIMESTAMP_FILE": str(clock_file),
        "FAKETIME_NO_CACHE": "1",
        "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        "DONT_FAKE_MONOTONIC": "1",
        # Otherwise libfaketime ends timed waits at once, and threads that wait for the GIL spin.
        "FAKETIME_FORCE_MONOTONIC_FIX": "0",
        # A faked `stat` takes a lock that all forks share, so a killed one can block the rest.
        "NO_FAKE_STAT": "1",
    }


class Node:
    """A node with a directory for its settings, log, clock file and data.

    Args:
        number: counted from 0. The nodes are named n1, n2 and so on.
        ground: the node's network.
        count: the number of nodes in the cluster.
        folder: the node's directory, which is created.
        libfaketime: if given, the node's clock can be stepped while it runs.
        small_disk: whether its data is on a small disk that can be filled.
        forks: starts the node faster, in a new session; only for nodes on loopback.
        settings: further top-level sections of its configuration.
    """

    def __init__(
        self,
        number: int,
        ground: NodeNetwork,
        count: int,
        folder: Path,
        *,
        libfaketime: Path | None = None,
        small_disk: bool = False,
        forks: Forks | None = None,
        settings: dict[str, Any] | None = None,
    ):
        self._forks = forks
        self.number, self.name = number, f"n{number + 1}"
        self.folder, self.data = folder, folder / "data"
        self.process: subprocess.Popen[bytes] | Forked | None = None
        self.stopped = False
        self._ground = ground
        self._libfaketime, self._small_disk = libfaketime, small_disk
        self.http, raft = ground.addresses(number)
        self.data.mkdir(parents=True)
        peers = [ground.addresses(k)[1] for k in range(count) if k != number]
        self._write_settings(raft, peers, settings or {})
        if libfaketime is not None:
            self.step_clock(0)
        if small_disk:
            size = f"size={DISK_MEGABYTES}m"
            subprocess.run(["mount", "-t", "tmpfs", "-o", size, "tmpfs", self.data], check=True)

    def _write_settings(self, raft: str, peers: list[str], extra: dict[str, Any]) -> None:
        # Use short logs and frequent snapshots, because crashes around snapshots are the riskiest.
        agreed: dict[str, Any] = {"address": raft, "peers": peers, "secret": SECRET}
        agreed |= {"snapshot_interval": "10s", "snapshot_threshold": 400}
        settings = {
            "cluster": {"node_id": self.name, "data_dir": str(self.data), "raft": agreed},
            "server": {"http": {"address": self.http}},
            "analytics": {"enabled": False},
            "auth": {"type": "api_key", "keys": [{"name": "torture", "key": KEY}]},
        }
        (self.folder / "node.yaml").write_text(yaml.safe_dump(settings | extra))

    @property
    def has_own_clock(self) -> bool:
        return self._libfaketime is not None

    @property
    def has_small_disk(self) -> bool:
        return self._small_disk

    @property
    def running(self) -> bool:
        """Whether the process is alive and not frozen."""
        return self.process is not None and not self.stopped

    # ---- lifecycle ------------------------------------------------------------------------------

    def start(self) -> None:
        arguments = ["serve", "--config", str(self.folder / "node.yaml")]
        clock = {}
        if self._libfaketime is not None:
            clock = faketime_environment(self._libfaketime, self.folder / "clock")
        with (self.folder / "node.log").open("ab") as log:
            if self._forks is not None:
                self.process = self._forks.start("app.cli.serve", arguments, log, **clock)
            else:
                program = [*self._ground.prefix(self.number), sys.executable, "-m", "app.cli.serve"]
                self.process = subprocess.Popen(
                    [*program, *arguments],
                    cwd=ROOT,
                    env=os.environ | clock,
                    stdout=log,
                    stderr=log,
                    start_new_session=True,
                )
        self.stopped = False

    def kill(self) -> None:
        """Kill the process and its children with SIGKILL, like a power failure."""
        assert self.process is not None
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()
        self.process, self.stopped = None, False

    def halt(self) -> None:
        """Freeze the process like a hung machine, leaving its connections open."""
        assert self.process is not None
        os.killpg(self.process.pid, signal.SIGSTOP)
        self.stopped = True

    def go_on(self) -> None:
        assert self.process is not None
        os.killpg(self.process.pid, signal.SIGCONT)
        self.stopped = False

    def ended_by_itself(self) -> int | None:
        """Return the exit code if the process exited by itself, and mark the node as down."""
        if self.process is None or (code := self.process.poll()) is None:
            return None
        self.process = None
        return code

    def terminate(self) -> None:
        """Stop the node with SIGTERM, and kill it if it does not exit."""
        if self.process is None:
            return
        self.process.terminate()
        try:
            self.process.wait(30)
        except subprocess.TimeoutExpired:
            self.kill()
        self.process = None

    # ---- clock and disk -------------------------------------------------------------------------

    def step_clock(self, seconds: int) -> None:
        """Set the offset of the node's clock from the machine's, with immediate effect."""
        spare = self.folder / "clock.next"
        spare.write_text(f"{seconds:+d}\n")
        spare.replace(self.folder / "clock")

    def fill_disk(self) -> int:
        """Fill the disk completely and return the number of megabytes written."""
        block, total = bytes(1 << 16), 0
        ballast = (self.data / "ballast").open("wb", buffering=0)
        with ballast, contextlib.suppress(OSError):
            while written := ballast.write(block):
                total += written
        return total >> 20

    def free_disk(self) -> None:
        (self.data / "ballast").unlink(missing_ok=True)

    def leave_disk(self) -> None:
        """Copy the contents of the small disk and unmount it."""
        if self._small_disk:
            shutil.copytree(self.data, self.folder / "data-kept", ignore_dangling_symlinks=True)
            subprocess.run(["umount", "-l", self.data], check=False)

    # ---- requests -------------------------------------------------------------------------------

    def ask(self, method: str, path: str, *, seconds: float = 5.0, **how: Any) -> Any:
        """Send a request and return the `data` of the response.

        Raises:
            httpx.HTTPError: there was no response, or an error response.
        """
        response = HTTP.request(method, f"http://{self.http}{path}", timeout=seconds, **how)
        response.raise_for_status()
        return response.json()["data"]

    def status(self) -> dict[str, Any] | None:
        """Return the node's cluster status, or None if it does not respond quickly."""
        if not self.running:
            return None
        try:
            status: dict[str, Any] = self.ask("GET", "/api/v1/cluster/status", seconds=1.5)
        except Refused:
            return None
        return status


@dataclass
class Group:
    """The nodes of one cluster."""

    nodes: list[Node]

    def start(self) -> None:
        for node in self.nodes:
            node.start()
        wait_for(self.leader, PATIENCE_S, "a leader")

    def leader(self) -> Node | None:
        """Return the node that claims leadership with the newest epoch, if any."""
        claims = [
            (status["epoch"], node)
            for node in self.nodes
            if (status := node.status()) is not None and status["is_leader"]
        ]
        return max(claims, key=lambda claim: claim[0])[1] if claims else None

    def revive(self) -> None:
        """Continue frozen nodes and start stopped ones."""
        for node in self.nodes:
            node.ended_by_itself()
            if node.stopped:
                node.go_on()
            elif node.process is None:
                node.start()

    def settle(self, seconds: float = PATIENCE_S) -> None:
        """Wait until all nodes have applied and stored the same entries.

        Raises:
            AssertionError: they did not do so in time.
        """
        wait_for(self._settled, seconds, "all nodes at the same index, their histories complete")

    def _settled(self) -> bool:
        marks = [node.status() for node in self.nodes]
        if any(mark is None for mark in marks):
            return False
        statuses = [mark for mark in marks if mark is not None]
        return len({mark["applied_index"] for mark in statuses}) == 1 and all(
            mark["history"]["lag_entries"] == 0
            and not mark["history"]["backfilling"]
            and mark["running"] == mark["pending"] == 0
            for mark in statuses
        )

    def close(self) -> None:
        for node in self.nodes:
            with contextlib.suppress(ProcessLookupError):
                if node.stopped:
                    node.go_on()
        for node in self.nodes:
            if node.process is not None:
                node.process.terminate()
        time.sleep(0.5)
        for node in self.nodes:
            node.terminate()
            node.leave_disk()
