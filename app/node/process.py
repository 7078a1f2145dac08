"""Runs a node as a process: interpreter tuning, data directory lock, signals, restarts."""

from __future__ import annotations

import asyncio
import contextlib
import gc
import os
import signal
import sys
from collections.abc import Coroutine
from typing import Any, Final

import structlog

from app.config.environment import service_directory
from app.config.load import Config
from app.node.datadir import (
    FROM_ARCHIVE,
    NOT_REPLACED,
    check_restore_finished,
    lock_data_dir,
    set_aside,
    set_private_umask,
)
from app.node.disk_space import free_full_disk_at_start
from app.node.features import check_required_features, load_extensions
from app.node.health import wait_for_writable_disk
from app.node.logs import reopen_logs
from app.node.memory import configure_allocator
from app.node.node import Node
from app.node.ports import check_ports
from app.node.restart import restart_process
from engine.core.clock import SystemClock
from engine.core.extensions import installed
from engine.dispatch.commands.orphans import wait_for_orphans
from engine.model.expressions.expression import set_evaluator

log = structlog.get_logger(__name__)

RESTART_CODE: Final = -1
"""Returned instead of an exit code to restart the node from its files in a fresh process."""

POLL_INTERVAL_S: Final = 0.1
GC_THRESHOLDS: Final = (50_000, 20, 100)
"""Garbage collector thresholds for the three generations, set high to collect rarely.

Reference counting frees what a run allocates, so a collection would visit every job and find
nothing.
"""

SWITCH_INTERVAL_S: Final = 0.0005
"""Longest time that a Raft tick or a due run waits for the GIL held by a busy thread."""


def serve(config: Config) -> int:
    """Run one node until it is stopped, and return the exit code. Blocks.

    After a disk failure, the node restarts in place once the disk works again, because memory and
    the kernel's page cache may then differ from the disk.

    Raises:
        DataDirBusy: another process holds the data directory.
        PortUnavailable: another program is listening on one of the node's addresses.
        ChronosError: a required feature is missing, or the node cannot start from the contents of
            its data directory.
    """
    check_required_features()
    set_private_umask()
    _add_installed()
    sys.setswitchinterval(SWITCH_INTERVAL_S)
    gc.set_threshold(*GC_THRESHOLDS)
    configure_allocator()
    set_evaluator("app.node.expression_sandbox")
    http = config.server.http
    # the form that this release's console reads
    reached = http.url() if http.tls.files else http.address
    with lock_data_dir(config.cluster.data_dir, reached):
        check_restore_finished(config.cluster.data_dir)
        free_full_disk_at_start(config)
        check_ports(config)
        code = asyncio.run(_run(config))
    if code == RESTART_CODE:
        restart_process()
    return code


def _add_installed() -> None:
    """Load the extensions of installed Python packages, and log those that cannot be used."""
    load_extensions()
    for extension in installed():
        added = extension._asdict()
        if extension.problem:
            log.warning("extension not loaded", **added)
        else:
            log.info("extension loaded", **added)


async def _run(config: Config) -> int:
    """Serve until a signal or a fatal error, and return the exit code or `RESTART_CODE`."""
    await wait_for_orphans(config.cluster.data_dir)
    node = Node(config, SystemClock())
    loop, stop = asyncio.get_running_loop(), asyncio.Event()

    def interrupt() -> None:
        node.skips_drain = stop.is_set()  # a second Ctrl-C
        stop.set()

    loop.add_signal_handler(signal.SIGTERM, stop.set)
    loop.add_signal_handler(signal.SIGINT, interrupt)
    # At a terminal, SIGHUP means that it was closed. Otherwise it comes from logrotate.
    at_terminal = sys.stdin is not None and sys.stdin.isatty()
    loop.add_signal_handler(signal.SIGHUP, stop.set if at_terminal else reopen_logs)
    async with node.running():
        events = stop, node.failed, node.settings.restart_requested
        await _first_of(*(event.wait() for event in events), _until_redundant(node, config))
        is_redundant = not any(event.is_set() for event in events)
        if node.raft.error:
            node.end_tasks()  # their commands would be refused until the node restarts
        should_restart = node.raft.disk_failed or (
            node.history.connection.fatal_error and not node.raft.error
        )
        if should_restart:
            with contextlib.suppress(OSError):
                await asyncio.to_thread(node.free_full_disk)
            await _first_of(stop.wait(), wait_for_writable_disk(config.cluster.data_dir))
    if is_redundant:
        folder = set_aside(config.cluster.data_dir, keep=NOT_REPLACED)
        log.critical("restored archive is not used; joining the running peers", data=str(folder))
        return RESTART_CODE
    if should_restart and not stop.is_set():
        log.warning("disk is writable; restarting node from its files", node=node.id)
        return RESTART_CODE
    if node.settings.restart_requested.is_set() and not stop.is_set():
        log.warning("restarting to apply the cluster's settings", keys=node.settings.pending)
        # Only a start by systemd rebuilds its sandbox, and so makes a new backup folder writable.
        return os.EX_TEMPFAIL if service_directory() else RESTART_CODE
    return 1 if node.failed.is_set() else 0


async def _until_redundant(node: Node, config: Config) -> None:
    """Return if a node was restored from an archive, but its peers already run the cluster.

    That happens if an archive moves one member to a new disk, or is restored on every member.
    """
    marker = config.cluster.data_dir / FROM_ARCHIVE
    while marker.exists():
        if node.raft.status().has_caught_up:
            with contextlib.suppress(OSError):
                marker.unlink()
        elif config.cluster.raft.peers and node.raft.is_redundant_restore:
            return
        await asyncio.sleep(POLL_INTERVAL_S)
    await asyncio.Event().wait()


async def _first_of(*events: Coroutine[Any, Any, object]) -> None:
    waits = [asyncio.ensure_future(event) for event in events]
    await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
    for wait in waits:
        wait.cancel()
