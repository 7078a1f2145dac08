"""Moves inline secret values out of job definitions into secret resources."""

from __future__ import annotations

import re
from collections.abc import Iterable
from functools import partial
from typing import Final

from msgspec import structs

from app.features.secrets.schemas import MovedSecret
from app.node.keyring import MISSING_KEY_HINT
from app.writes.gate import Gate
from engine.core.errors import NotReady
from engine.core.ids import sub_request_id
from engine.model.credentials.references import replace_spec_secrets
from engine.model.jobs.job import Job
from engine.model.jobs.job_document import job_document
from engine.model.kinds import KINDS
from engine.model.resource import SECRET, key_of
from engine.state.view import View

_INVALID_NAME_CHARACTERS: Final = re.compile(r"[^A-Za-z0-9._-]+")


class SecretExtractor:
    """Write operation that replaces the inline secret values in jobs with references."""

    def __init__(self, gate: Gate):
        self._jobs = gate.jobs
        self._resources = gate.resources
        self._view = gate.view

    async def move(
        self, jobs: Iterable[Job], *, actor: str, request_id: str, dry_run: bool = False
    ) -> list[MovedSecret]:
        """Store each inline secret of the given jobs as a resource, and refer to it by name.

        Secrets that were already moved are skipped, so an interrupted call can be repeated.

        Raises:
            Refused: a job was edited in the meantime.
            NotReady: too few nodes have received the encryption key for secrets.
        """
        names = _SecretNamer(self._view)
        for job in map(self._view.opened, jobs):
            if job.spec.sealed:  # its placeholders would become the secrets
                raise NotReady(f"this node lacks the key for {job.name}: {MISSING_KEY_HINT}")
            spec = replace_spec_secrets(job.spec, partial(names.name_of, job))
            if dry_run or spec is job.spec:
                continue
            for name, value in names.take_new():
                document = {"name": name, "namespace": job.namespace, "value": value}
                await self._resources.save(
                    KINDS[SECRET],
                    document,
                    if_version=0,
                    actor=actor,
                    request_id=sub_request_id(request_id, f"{job.id}:{name}"),
                )
            await self._jobs.update(
                job.id,
                job_document(structs.replace(job, spec=spec)),
                actor=actor,
                request_id=sub_request_id(request_id, job.id),
                if_version=job.version,
                comment="its secrets are kept apart",
                is_kept=True,
            )
        return names.moved


class _SecretNamer:
    """Assigns names to secret values. Equal values in a namespace share one name."""

    def __init__(self, view: View):
        self._view = view
        self._name_by_value: dict[tuple[str, str], str] = {}
        self._new: list[tuple[str, str]] = []
        self.moved: list[MovedSecret] = []

    def name_of(self, job: Job, field: str, value: str) -> str:
        """Return the `${secret:NAME}` reference that replaces a secret value in a job."""
        name = self._name_by_value.get((job.namespace, value))
        if name is None:
            name = self._name_by_value[job.namespace, value] = self._unused_name(job, field)
            self._new.append((name, value))
        self.moved.append({"job": f"{job.namespace}/{job.name}", "field": field, "secret": name})
        return f"${{secret:{name}}}"

    def take_new(self) -> list[tuple[str, str]]:
        """Return the secret names that were assigned since the last call, with their values."""
        new, self._new = self._new, []
        return new

    def _unused_name(self, job: Job, field: str) -> str:
        """Return the secret name `job-field`, with a number appended if that is already in use."""
        base = _INVALID_NAME_CHARACTERS.sub("-", f"{job.name}-{field}".lower())[:100].strip("-")
        used, name, number = set(self._name_by_value.values()), base, 1
        while name in used or self._view.resource(key_of(SECRET, job.namespace, name)):
            number += 1
            name = f"{base}-{number}"
        return name
