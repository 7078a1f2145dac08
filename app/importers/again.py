"""Three-way merge for re-imported jobs: source changes against local edits. No I/O."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Any, Final, TypeAlias

from app.importers.merging import Change, at, changes_of, merged, with_changes, with_target_of
from app.importers.secrets import named_otherwise, names_in
from engine.core.clock import rfc3339
from engine.core.ids import Instant, JobId
from engine.model.document import job_document
from engine.model.job import Document, Job, JobSpec
from engine.model.redaction import HIDDEN

AGAIN: Final = "imported again"
"""Comment on job versions written by a re-import, so the next import can recognize them."""
_HIDDEN: Final = ("url", "headers", "auth")
"""Webhook fields that can contain secrets, which are redacted in job documents."""
_ANOTHER: Final = "another value"


Version: TypeAlias = tuple[Document, bool]
"""A past version of a job's document, and whether an import wrote it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Again:
    """The effect of importing a job again.

    Attributes:
        document: the job's new definition, or None if the job does not change.
        said: the part of the new definition that comes from the source.
        changes: the changes taken from the source.
        conflicts: the fields that were changed both in Chronos and in the source.
        kept: the fields that users changed in Chronos and the source did not.
    """

    document: Document | None = None
    said: Document | None = None
    changes: tuple[Change, ...] = ()
    conflicts: tuple[Change, ...] = ()
    kept: tuple[str, ...] = ()


def imported_as(
    jobs: Iterable[Job], versions: Mapping[JobId, Sequence[Version]]
) -> dict[JobId, Document]:
    """Reconstruct each job's definition as last imported, from its recorded versions.

    Edited jobs that have no recorded versions are left out.
    """
    baselines = {}
    for job in jobs:
        if job.version == 1:
            baselines[job.id] = job_document(job)
        elif job_versions := versions.get(job.id):
            baselines[job.id] = _imported(job_versions)
    return baselines


def _imported(versions: Sequence[Version]) -> Document:
    """Return a job's first version with later imports applied, ignoring edits by users."""
    base = versions[0][0]
    for (before, _), (after, is_import) in pairwise(versions):
        if is_import:
            base = with_changes(base, changes_of(before, after))
    return base


def compared_again(
    job: Job,
    base: Document | None,
    document: Document,
    spec: JobSpec,
    *,
    now: Instant,
    overwrite: bool,
    has_place: bool = True,
) -> Again:
    """Compare a job with its last imported definition and with its current source.

    Args:
        job: the job as it exists in Chronos.
        base: the last imported definition. If None (unknown), every difference is a conflict.
        document: the definition that the source gives now.
        spec: `document`, parsed.
        now: the current time. Start times before it are ignored.
        overwrite: resolve conflicts in favour of the source.
        has_place: whether it is known where the job should run. If not, its target is not compared.
    """
    local = job_document(job)
    incoming = job_document(_of(job, spec))
    if not has_place:
        incoming, spec = with_target_of(incoming, local), job.spec
    secrets: tuple[Change, ...] = ()
    if not overwrite:
        document, incoming, secrets = _as_named_here(document, incoming, local)
    local_now, incoming_now = _begun(local, now), _begun(incoming, now)
    accepted, conflicts = merged(_begun(base, now) if base else None, incoming_now, local_now)
    hidden = _hidden(job.spec, spec, local, incoming)
    if job.version == 1:
        accepted += hidden
    else:  # there is no way to know which side changed them
        conflicts += hidden
    if overwrite:
        accepted, conflicts = accepted + conflicts, ()
    conflicts += secrets
    decided = {change.path for change in (*accepted, *conflicts)}
    local_edits = tuple(
        edit.field for edit in changes_of(incoming_now, local_now) if edit.path not in decided
    )
    if not accepted:
        return Again(conflicts=conflicts, kept=local_edits)
    written = tuple(_revealed(change, document) for change in accepted)
    return Again(
        document=with_changes(local, written),
        said=with_changes({}, written),
        changes=accepted,
        conflicts=conflicts,
        kept=local_edits,
    )


def _of(job: Job, spec: JobSpec) -> Job:
    return Job(
        id=job.id,
        spec=spec,
        enabled=job.enabled,
        version=job.version,
        generation=job.generation,
        created_at=job.created_at,
        updated_at=job.updated_at,
        updated_by=job.updated_by,
    )


def _begun(document: Document, now: Instant) -> Document:
    """Clear a job document's `starts_at` if it has passed and so has no effect any more."""
    begins = document.get("starts_at")
    return document | {"starts_at": None} if begins and begins <= str(rfc3339(now)) else document


def _as_named_here(
    document: Document, incoming: Document, local: Document
) -> tuple[Document, Document, tuple[Change, ...]]:
    """Make an imported definition use the job's own secrets where their values differ.

    Otherwise, importing an old file would undo a change that a user made to a secret's value.
    """
    local_names, names = {*names_in(local)}, {}
    for name in {*names_in(incoming)} - local_names:
        plain = _plain(name)
        same = [candidate for candidate in local_names if _plain(candidate) == plain]
        if len(same) == 1:
            names[name] = same[0]
    changes = tuple(
        Change(("secret", secret), HIDDEN, _ANOTHER) for secret in sorted(names.values())
    )
    return named_otherwise(document, names), named_otherwise(incoming, names), changes


def _plain(name: str) -> str:
    """Return a secret's name without its numeric suffix.

    >>> _plain("pg-password-2"), _plain("pg-password")
    ('pg-password', 'pg-password')
    """
    first, _, number = name.rpartition("-")
    return first if first and number.isdecimal() else name


def _hidden(
    local_spec: JobSpec, incoming_spec: JobSpec, local: Document, incoming: Document
) -> tuple[Change, ...]:
    """Return the webhook fields that differ between two specs only in redacted secrets."""
    if not (local_spec.calls_a_url and incoming_spec.calls_a_url):
        return ()
    return tuple(
        Change(("target", "webhook", name), local["webhook"][name], incoming["webhook"][name])
        for name in _HIDDEN
        if getattr(local_spec.webhook, name) != getattr(incoming_spec.webhook, name)
        and local["webhook"][name] == incoming["webhook"][name]
    )


def _revealed(change: Change, document: Document) -> Change:
    """Return a change with its redacted value replaced by the source's original value."""
    if HIDDEN not in str(change.there):
        return change
    return change._replace(there=at(document, change.path))


def shown(change: Change) -> dict[str, Any]:
    """Return a change in the form that is shown to users."""
    return {"field": change.field, "here": change.here, "there": change.there}
