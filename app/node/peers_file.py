"""Follows `cluster.raft.peers_file`, so that the list of peers can change without a restart."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import Final

import structlog

from app.config.sections import read_peers
from engine.raft.pysync.node import RaftNode

log = structlog.get_logger(__name__)

POLL_INTERVAL_S: Final = 1.0


async def follow_peers_file(path: Path, raft: RaftNode) -> None:
    """Pass the file's addresses to Raft until cancelled. An invalid file changes nothing."""
    problem = ""
    while True:
        try:
            raft.set_peers(await asyncio.to_thread(read_peers, path))
            problem = ""
        except ValueError as error:
            if problem != (problem := str(error)):
                log.warning("peers file ignored", reason=problem)
        await asyncio.sleep(POLL_INTERVAL_S)
