"""Enforces a memory limit on a node and all of its child processes."""

from __future__ import annotations

import os
import re
import signal
import threading
from contextlib import suppress
from pathlib import Path

from tests.kit.cluster import Node, wait_for


class MemoryCap:
    """A watchdog that kills the node at the limit, and also a cgroup where one can be created.

    The cgroup is a child of the test's own, so every limit on the test still applies.
    """

    def __init__(self, node: Node, limit: int):
        self.node, self.limit, self.peak = node, limit, 0
        self.cgroup: Path | None = None
        self._done = threading.Event()
        self._watchdog = threading.Thread(target=self._watch)

    def __enter__(self) -> MemoryCap:
        for own in re.findall(r":memory:/(.*)", Path("/proc/self/cgroup").read_text()):
            folder = Path("/sys/fs/cgroup/memory", own, f"chronos-test-{os.getpid()}")
            with suppress(OSError):
                folder.mkdir()
                self.cgroup = folder
        if self.cgroup:
            (self.cgroup / "memory.limit_in_bytes").write_text(str(self.limit))
        self._watchdog.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._done.set()
        self._watchdog.join()
        self.node.stop()
        if folder := self.cgroup:
            wait_for(lambda: not (folder / "cgroup.procs").read_text(), what="all processes end")
            folder.rmdir()

    def start_node(self) -> None:
        self.node.forks = None  # a forked node would share memory that is charged elsewhere
        self.node.start()
        if self.cgroup:
            (self.cgroup / "cgroup.procs").write_text(str(self.node.pid))
        wait_for(lambda: self.node.process.poll() or self.node.healthy(), what="the node starts")
        assert self.node.healthy(), self.node.log()[-2_000:]

    def assert_nothing_was_killed(self) -> None:
        assert self.peak <= self.limit
        assert not self.cgroup or "oom_kill 0" in (self.cgroup / "memory.oom_control").read_text()

    def _watch(self) -> None:
        # A cgroup enforces the limit between the readings, which are expensive.
        while not self._done.wait(2 if self.cgroup else 0.1):
            # Reading the PSS walks every page. The RSS is a counter, and is never smaller.
            if (pid := self.node.pid) and _tree_bytes(pid, "status", "RssAnon") > self.peak:
                # A fork or an exit during one reading counts shared pages twice.
                size = _tree_bytes(pid)
                self.peak = max(self.peak, min(size, _tree_bytes(pid)) if size > self.peak else 0)
                if self.peak > self.limit:
                    os.kill(pid, signal.SIGKILL)
                    return


def _tree_bytes(pid: int | str, file: str = "smaps_rollup", field: str = "Pss_Anon") -> int:
    size = 0
    with suppress(OSError):
        text = Path(f"/proc/{pid}/{file}").read_text()
        size = sum(int(kib) << 10 for kib in re.findall(rf"{field}:\s+(\d+)", text))
        for children in Path(f"/proc/{pid}/task").glob("*/children"):
            with suppress(OSError):
                size += sum(_tree_bytes(each, file, field) for each in children.read_text().split())
    return size
