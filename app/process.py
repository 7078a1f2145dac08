"""A node as a process: how Python runs it, who holds its files, what ends it or begins it anew."""

from __future__ import annotations

import asyncio
import gc
import signal
import sys
from collections.abc import Coroutine
from typing import Any, Final

import structlog

from app.config import Config
from app.datadir import check_restore_finished, held, keep_private
from app.health import disk_works
from app.memory import give_back_what_is_free
from app.node import Node
from app.observe.logs import reopen_logs
from app.operate.anew import begin_anew
from app.ports import check_ports
from engine.core.additions import installed
from engine.core.clock import SystemClock
from engine.core.registry import add_installed
from engine.dispatch.commands.orphans import wait_for_orphans

log = structlog.get_logger(__name__)

AGAIN: Final = -1
"""Instead of an exit code: begin anew from the files, in a process that remembers nothing."""

COLLECT_AFTER: Final = (50_000, 20, 100)
"""Allocations before a collection of the young, and those before one of the older. What a fire
allocates is freed by counting; a collection finds nothing and looks at every job to say so."""

SWITCH_INTERVAL_S: Final = 0.0005
"""A tick or a due moment waits at most so long for a thread that computes."""


def serve(config: Config) -> int:
    """Run one node until it is told to stop; blocks. Returns the exit code.

    A node that its disk refused begins anew in the place of this process once the disk is well:
    what memory holds, and what the kernel says that the files hold, may differ from the disk.

    Raises:
        DataDirBusy: another process holds the data directory.
        PortRefused: another program listens where the node should.
        ChronosError: it cannot start from what it finds there.
    """
    keep_private()
    _add_installed()
    sys.setswitchinterval(SWITCH_INTERVAL_S)
    gc.set_threshold(*COLLECT_AFTER)
    give_back_what_is_free()
    http = config.server.http
    reached = http.url() if http.tls.files else http.address  # as a console of the release reads it
    with held(config.cluster.data_dir, reached):
        check_restore_finished(config.cluster.data_dir)
        check_ports(config)
        code = asyncio.run(_run(config))
    if code == AGAIN:
        begin_anew()
    return code


def _add_installed() -> None:
    """Have what other packages add, and say what of it cannot be used."""
    add_installed()
    for one in installed():
        added = one._asdict()
        if one.problem:
            log.warning("what a package adds is left out", **added)
        else:
            log.info("a package adds to Chronos", **added)


async def _run(config: Config) -> int:
    """Serve until a signal or a fatal error; the exit code, or `AGAIN`."""
    await wait_for_orphans(config.cluster.data_dir)
    node = Node(config, SystemClock())
    loop, stop = asyncio.get_running_loop(), asyncio.Event()

    def interrupt() -> None:
        node.skips_drain = stop.is_set()  # a second Ctrl-C
        stop.set()

    loop.add_signal_handler(signal.SIGTERM, stop.set)
    loop.add_signal_handler(signal.SIGINT, interrupt)
    # Of a terminal it says that it was closed; else it is logrotate's.
    at_terminal = sys.stdin is not None and sys.stdin.isatty()
    loop.add_signal_handler(signal.SIGHUP, stop.set if at_terminal else reopen_logs)
    async with node.running():
        await _first_of(stop.wait(), node.failed.wait())
        if node.raft.fault:
            node.end_tasks()  # what they would propose is refused until the node begins anew
        again = node.raft.disk_failed or (node.history.over and not node.raft.fault)
        if again:
            await _first_of(stop.wait(), disk_works(config.cluster.data_dir))
    if again and not stop.is_set():
        log.warning("the disk takes writes: the node begins anew from its files", node=node.id)
        return AGAIN
    return 1 if node.failed.is_set() else 0


async def _first_of(*events: Coroutine[Any, Any, object]) -> None:
    waits = [asyncio.ensure_future(event) for event in events]
    await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
    for wait in waits:
        wait.cancel()
