"""Encrypts the credentials that are written into jobs, just before they enter the Raft log."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from msgspec import structs

from engine.model.credentials.sealed_jobs import plain_credentials, sealed_spec
from engine.model.jobs.job import JobSpec
from engine.state.messages import Command
from engine.state.messages.jobs import CreateJobs, UpdateJob
from engine.state.view import View


async def with_sealed_credentials(view: View, command: Command) -> Command:
    """Return a command in which no job has a credential in plain text.

    While a node cannot open sealed jobs yet, they are saved as written, and sealed afterwards.

    Raises:
        NotReady: the encryption key has not reached a majority of the nodes.
    """
    if isinstance(command, UpdateJob) and (specs := await _sealed(view, [command.spec])):
        return structs.replace(command, spec=specs[0])
    if isinstance(command, CreateJobs) and (
        specs := await _sealed(view, [new.spec for new in command.jobs])
    ):
        pairs = zip(command.jobs, specs, strict=True)
        return CreateJobs(jobs=tuple(structs.replace(new, spec=spec) for new, spec in pairs))
    return command


async def _sealed(view: View, specs: Sequence[JobSpec]) -> list[JobSpec] | None:
    """Return the specs with their credentials sealed, or None if they stay as they are."""
    cipher = view.cipher
    if not (cipher and any(map(plain_credentials, specs)) and view.rules().seals_job_credentials):
        return None
    await cipher.ready()
    return await asyncio.to_thread(lambda: [sealed_spec(spec, cipher) for spec in specs])
