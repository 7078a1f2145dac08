"""Three-way merge for re-imported jobs: source changes against local edits. No I/O."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Final

from msgspec import structs

from app.features.imports.importers.merge import (
    FieldChange,
    changes_of,
    field_value,
    three_way_merge,
    with_changes,
    with_target_of,
)
from app.features.imports.importers.secrets import rename_secrets, secret_names_in, without_numbers
from engine.core.clock import rfc3339
from engine.core.ids import Instant, JobId
from engine.model.credentials.redaction import HIDDEN
from engine.model.jobs.hidden_commands import with_passwords
from engine.model.jobs.job import Document, Job, JobSpec
from engine.model.jobs.job_document import job_document
from engine.model.jobs.upgrade_fields import without_upgrade_values

FIRST_DESCRIPTION: Final = "first_description"
"""Key of an edited job's baseline, with the description that the job was created with."""
_REDACTED_FIELDS: Final = ("url", "headers", "auth")
"""Webhook fields that can contain secrets, which are redacted in job documents."""
_ANOTHER: Final = "another value"


type Version = tuple[Document, bool]
"""A past version of a job's document, and whether an import wrote it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ReimportPlan:
    """The effect of importing a job again.

    Attributes:
        document: the job's new definition, or None if the job does not change.
        source_fields: the part of the new definition that comes from the source.
        changes: the changes taken from the source.
        conflicts: the fields that were changed both in Chronos and in the source.
        local_changes: the fields that users changed in Chronos and the source did not.
    """

    document: Document | None = None
    source_fields: Document | None = None
    changes: tuple[FieldChange, ...] = ()
    conflicts: tuple[FieldChange, ...] = ()
    local_changes: tuple[str, ...] = ()


def imported_baselines(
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
            baselines[job.id] = _baseline(job_versions)
    return baselines


def _baseline(versions: Sequence[Version]) -> Document:
    """Return a job's first version with later imports applied, ignoring edits by users."""
    base = versions[0][0] | {FIRST_DESCRIPTION: versions[0][0]["description"]}
    for (before, _), (after, is_import) in pairwise(versions):
        if is_import:
            base = with_changes(base, changes_of(before, after))
    return base


def plan_reimport(
    job: Job,
    base: Document | None,
    document: Document,
    spec: JobSpec,
    *,
    now: Instant,
    overwrite: bool,
    has_place: bool = True,
) -> ReimportPlan:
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
    local = without_upgrade_values(job_document(job), job.spec)
    base = base and without_upgrade_values(base, job.spec)
    incoming = job_document(structs.replace(job, spec=spec))
    if not has_place:
        incoming, spec = with_target_of(incoming, local), job.spec
    secrets: tuple[FieldChange, ...] = ()
    if not overwrite:
        document, incoming, secrets = _keep_local_secrets(document, incoming, local)
    local_now, incoming_now = _without_past_start(local, now), _without_past_start(incoming, now)
    accepted, conflicts = three_way_merge(
        _without_past_start(base, now) if base else None, incoming_now, local_now
    )
    hidden = _redacted_changes(job.spec, spec, local, incoming)
    hidden += _password_changes(job.spec, spec, local, incoming)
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
        return ReimportPlan(conflicts=conflicts, local_changes=local_edits)
    written = tuple(_unredacted(change, document) for change in accepted)
    return ReimportPlan(
        document=with_changes(local, written),
        source_fields=with_changes({}, written),
        changes=accepted,
        conflicts=conflicts,
        local_changes=local_edits,
    )


def _without_past_start(document: Document, now: Instant) -> Document:
    """Clear a job document's `starts_at` if it has passed and so has no effect any more."""
    begins = document.get("starts_at")
    return document | {"starts_at": None} if begins and begins <= str(rfc3339(now)) else document


def _keep_local_secrets(
    document: Document, incoming: Document, local: Document
) -> tuple[Document, Document, tuple[FieldChange, ...]]:
    """Make an imported definition use the job's own secrets where their values differ.

    Otherwise, importing an old file would undo a change that a user made to a secret's value.
    """
    local_names, names = {*secret_names_in(local)}, {}
    for name in {*secret_names_in(incoming)} - local_names:
        plain = without_numbers(name)
        same = [candidate for candidate in local_names if without_numbers(candidate) == plain]
        if len(same) == 1:
            names[name] = same[0]
    changes = tuple(
        FieldChange(("secret", secret), HIDDEN, _ANOTHER) for secret in sorted(names.values())
    )
    return rename_secrets(document, names), rename_secrets(incoming, names), changes


def _redacted_changes(
    local_spec: JobSpec, incoming_spec: JobSpec, local: Document, incoming: Document
) -> tuple[FieldChange, ...]:
    """Return the webhook fields that differ between two specs only in redacted secrets."""
    if not (local_spec.calls_a_url and incoming_spec.calls_a_url):
        return ()
    return tuple(
        FieldChange(("target", "webhook", name), local["webhook"][name], incoming["webhook"][name])
        for name in _REDACTED_FIELDS
        if getattr(local_spec.webhook, name) != getattr(incoming_spec.webhook, name)
        and local["webhook"][name] == incoming["webhook"][name]
    )


def _password_changes(
    local_spec: JobSpec, incoming_spec: JobSpec, local: Document, incoming: Document
) -> tuple[FieldChange, ...]:
    """Return the commands that differ between two specs only in their hidden passwords."""
    visible = {change.path for change in changes_of(local, incoming)}
    actual = changes_of(with_passwords(local, local_spec), with_passwords(incoming, incoming_spec))
    return tuple(
        FieldChange(path, field_value(local, path), field_value(incoming, path))
        for path in (change.path for change in actual)
        if path not in visible
    )


def _unredacted(change: FieldChange, document: Document) -> FieldChange:
    """Return a field change with its redacted value replaced by the imported file's real one."""
    if HIDDEN not in str(change.incoming):
        return change
    return change._replace(incoming=field_value(document, change.path))
