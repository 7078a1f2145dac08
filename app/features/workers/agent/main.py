"""Entry point of the worker process: wires its components and handles signals."""

from __future__ import annotations

import asyncio
import importlib
import logging
import signal
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import structlog
from msgspec import structs

from app.config.environment import key_files, service_directory
from app.config.generated import CA_CERTIFICATE
from app.config.load import Config
from app.config.machine import this_machine
from app.features.workers.agent.journal import Journal
from app.features.workers.agent.link import ClusterClient, Denied
from app.features.workers.agent.program import NameTaken, Settings, WorkerProgram
from app.features.workers.agent.supervisor import (
    is_main_process_of_container,
    systemd_kills_commands,
)
from app.features.workers.agent.transfers import WorkerTransfers
from app.node.datadir import hide_from_git, restrict_permissions
from app.node.logs import reopen_logs
from app.sdk import SDK_FOLDER
from engine.core.clock import SystemClock
from engine.core.system.limits import raise_open_file_limit
from engine.dispatch.commands import CommandSettings
from engine.dispatch.commands.handover import Handover
from engine.dispatch.commands.orphans import lock_file_in, wait_for_orphans
from engine.dispatch.commands.runner import CommandRunner
from engine.dispatch.commands.work_area import WorkArea
from engine.dispatch.commands.workspace import Workspaces
from engine.logs.store import FOLDER, LogStore

log = structlog.get_logger(__name__)

OPEN_FILES: Final = 16_384
DEFERRED_MODULES: Final = (
    "engine.dispatch.commands.result_files",
    "engine.dispatch.secrets.secret_matcher",
    "engine.files.code_archive",
    "engine.logs.archive",
    "engine.logs.cause_search",
)
"""A node imports these on first use, but an upgrade replaces them while a worker runs."""
DONE: Final = 0
WRONG_USAGE: Final = 2
"""Exit code for invalid settings, which tells a supervisor not to restart the worker."""


@dataclass(frozen=True, kw_only=True)
class WorkerOptions:
    """The worker's command-line options. `config` defines what this machine may run."""

    name: str
    labels: Mapping[str, str]
    urls: Sequence[str]
    api_key: str | None
    slots: int
    grace_s: float
    data_dir: Path
    config: Config
    discovers_nodes: bool = False
    limits_all: bool = False
    spare_key: str | None = None


def serve(options: WorkerOptions) -> int:
    """Run a worker until it receives a stop signal, and return the exit code.

    Raises:
        DataDirInUse: another worker is using the data directory.
        OSError: the data directory cannot be used.
    """
    logging.getLogger("httpx").setLevel(logging.WARNING)  # otherwise httpx logs every request
    raise_open_file_limit(OPEN_FILES)
    for module in DEFERRED_MODULES:
        importlib.import_module(module)
    journal = Journal(options.data_dir)
    try:
        hide_from_git(options.data_dir)
        restrict_permissions(options.data_dir)
        log.info("worker started", worker=options.name, data_dir=str(options.data_dir.absolute()))
        return asyncio.run(_serve(options, journal))
    finally:
        journal.close()


async def _serve(options: WorkerOptions, journal: Journal) -> int:
    await wait_for_orphans(options.data_dir)
    handover = None if is_main_process_of_container() else Handover(options.data_dir)
    commands, boot_file = options.config.dispatcher.commands, options.data_dir / "boot-id"
    machine = this_machine(commands.modes, commands.users, boot_file)

    def remember_boot() -> None:
        with suppress(OSError):  # the cluster remembers it too, for a day
            boot_file.write_text(machine.boot_id)

    clock = SystemClock()
    settings = Settings(
        name=options.name,
        labels=options.labels,
        slots=options.slots,
        grace_s=options.grace_s,
        leaves_at_once=service_directory() is not None,
        machine=structs.replace(
            machine, limits_all=options.limits_all, started_us=clock.monotonic_us()
        ),
        adoption_file=options.data_dir / "adoption.json",
        on_registered=remember_boot,
    )
    members_file = options.data_dir / "nodes.txt" if options.discovers_nodes else None
    link = ClusterClient(
        options.urls,
        options.api_key,
        members_file,
        options.data_dir / CA_CERTIFICATE,
        options.spare_key,
    )
    transfers = WorkerTransfers(options.name, link, options.data_dir, clock)
    transfers.delete_abandoned(journal.pending)
    workspaces = Workspaces(WorkArea(options.data_dir), transfers, SDK_FOLDER)
    runner = CommandRunner(_command_settings(options), handover=handover, workspaces=workspaces)
    limits = options.config.history.logs
    logs = LogStore(options.data_dir / FOLDER, clock, limits.size_max, limits.disk_max)
    leave_commands = handover.begin if handover else None
    program = WorkerProgram(
        settings, link, journal, clock, runner.run, logs, leave_commands, transfers
    )
    loop, stop = asyncio.get_running_loop(), asyncio.Event()

    def stop_for_good() -> None:
        program.expect_no_successor()
        stop.set()

    def stop_or_restart() -> None:
        if systemd_kills_commands():  # which would not let them clean up
            program.expect_no_successor()
        elif handover and not handover.has_room():
            log.error("commands cannot be left to the next worker, because no inodes are free")
            program.expect_no_successor()
        stop.set()

    loop.add_signal_handler(signal.SIGTERM, stop_or_restart)
    loop.add_signal_handler(signal.SIGINT, stop_for_good)
    at_terminal = sys.stdin is not None and sys.stdin.isatty()
    loop.add_signal_handler(signal.SIGHUP, stop_for_good if at_terminal else reopen_logs)
    program.take_over(runner.take_over())
    try:
        await program.serve(stop)
    except NameTaken as error:
        log.critical("worker is exiting because its name is taken", reason=str(error))
        return WRONG_USAGE
    except Denied as error:
        log.critical("worker is exiting because the cluster rejected it", reason=str(error))
        return WRONG_USAGE
    finally:
        runner.close()
        transfers.close()
        await link.close()
    return DONE


def _command_settings(options: WorkerOptions) -> CommandSettings:
    """Return which commands this machine may run, and the paths to hide from sandboxes."""
    commands, config = options.config.dispatcher.commands, options.config
    private_paths = [options.data_dir, *config.files, *key_files()]
    return CommandSettings(
        modes=commands.modes,
        users=commands.users,
        own=tuple(str(path.absolute()) for path in private_paths),
        lock_file=lock_file_in(options.data_dir),
    )
