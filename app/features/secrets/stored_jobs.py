"""Encrypts the credentials in the jobs that an earlier release has stored."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from itertools import batched
from typing import Final

import structlog

from app.node.context import NodeContext
from engine.model.credentials.sealed_jobs import plain_credentials, sealed_spec
from engine.model.jobs.job import Job
from engine.state.messages.encryption import SealedVersion, SealStoredJobs

log = structlog.get_logger(__name__)

BATCH_JOBS: Final = 100


class StoredJobSealer:
    """Leader task that seals the jobs of earlier releases, once all nodes can open them."""

    def __init__(self, node: NodeContext):
        self._node = node

    async def run(self) -> None:
        node = self._node
        await node.store.ready()
        jobs = await asyncio.to_thread(
            lambda: [job for job in node.view.live_versions() if plain_credentials(job.spec)]
        )
        if jobs:
            await node.keyring.ready()
        for batch in batched(jobs, BATCH_JOBS, strict=False):
            command = await asyncio.to_thread(self._command, batch)
            await node.gate.proposer.propose(command, node.id, "")
        await node.gate.proposer.propose(SealStoredJobs(is_last=True), node.id, "")
        log.info("credentials of stored jobs encrypted", versions=len(jobs))

    def _command(self, jobs: Sequence[Job]) -> SealStoredJobs:
        keyring = self._node.keyring
        versions = (
            SealedVersion(id=job.id, version=job.version, spec=sealed_spec(job.spec, keyring))
            for job in jobs
        )
        return SealStoredJobs(versions=tuple(versions))
