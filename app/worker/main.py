"""A worker as a process: its parts put together, and the signals that end it."""

from __future__ import annotations

import asyncio
import logging
import signal
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import structlog

from app.config import Config
from app.observe.logs import reopen_logs
from app.worker.journal import Journal
from app.worker.link import Denied, Link
from app.worker.program import NameTaken, Settings, WorkerProgram
from engine.core.clock import SystemClock
from engine.dispatch.commands import CommandSettings
from engine.dispatch.commands.orphans import lock_file_in, wait_for_orphans
from engine.dispatch.commands.runner import CommandRunner

log = structlog.get_logger(__name__)

DONE: Final = 0
REFUSED: Final = 1
WRONG_USAGE: Final = 2
"""Settings that are wrong stay wrong: a supervisor need not try again."""


@dataclass(frozen=True, kw_only=True)
class Wanted:
    """What the command line says; `config` has what this machine allows."""

    name: str
    labels: Mapping[str, str]
    urls: Sequence[str]
    api_key: str | None
    places: int
    grace_s: float
    data_dir: Path
    config: Config


def serve(wanted: Wanted) -> int:
    """Run a worker until it is told to stop; blocks. Returns the exit code.

    Raises:
        Taken: another worker uses its folder.
        OSError: the folder cannot be used.
    """
    logging.getLogger("httpx").setLevel(logging.WARNING)  # else it tells of each request
    journal = Journal(wanted.data_dir)
    try:
        return asyncio.run(_serve(wanted, journal))
    finally:
        journal.close()


async def _serve(wanted: Wanted, journal: Journal) -> int:
    await wait_for_orphans(wanted.data_dir)
    runner = CommandRunner(_allowed(wanted))
    settings = Settings(
        name=wanted.name,
        labels=wanted.labels,
        places=wanted.places,
        grace_s=wanted.grace_s,
    )
    link = Link(wanted.urls, wanted.api_key)
    program = WorkerProgram(settings, link, journal, SystemClock(), runner.run)
    loop, stop = asyncio.get_running_loop(), asyncio.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, stop.set)
    at_terminal = sys.stdin is not None and sys.stdin.isatty()
    loop.add_signal_handler(signal.SIGHUP, stop.set if at_terminal else reopen_logs)
    try:
        await program.serve(stop)
    except NameTaken as error:
        log.critical("the worker ends: its name is taken", reason=str(error))
        return WRONG_USAGE
    except Denied as error:
        log.critical("the worker ends: the cluster does not let it in", reason=str(error))
        return WRONG_USAGE
    finally:
        await link.close()
    return DONE


def _allowed(wanted: Wanted) -> CommandSettings:
    """Which commands this machine runs, and what none of them in a sandbox may see."""
    commands, config = wanted.config.dispatcher.commands, wanted.config
    own = [wanted.data_dir, *filter(None, [config.file])]
    return CommandSettings(
        modes=commands.modes,
        users=commands.users,
        own=tuple(str(path.absolute()) for path in own),
        lock_file=lock_file_in(wanted.data_dir),
    )
