"""Converts the outcome of an import into the documents of its report."""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING

from app.features.imports.importers import merge
from app.features.imports.importers.importer import Note
from app.features.imports.importers.placement import JobPlacement
from app.features.imports.importers.report import ImportItem
from app.features.imports.importers.secrets import secret_names_in
from engine.core.clock import rfc3339
from engine.model.jobs.job_document import job_document

if TYPE_CHECKING:
    from app.features.imports.schemas import FieldChange, ImportedThing, ImportNote


def item_document(
    item: ImportItem, namespace: str, place: JobPlacement, secrets: Collection[str]
) -> ImportedThing:
    """Return the report on one item. `secrets` are the names of the secrets in the export."""
    entry = item.source_job
    secret_names = sorted(
        {*secret_names_in([item.document, item.reimport.document])}.intersection(secrets)
    )
    stays_enabled = item.existing_job is not None and item.existing_job.enabled
    effect = "but the job stays enabled here" if stays_enabled else "so the job is disabled too"
    off = [f"is disabled in the source system, {effect}"] if entry.is_off else []
    notes = (
        [f"its secrets are stored separately, as {', '.join(secret_names)}"] if secret_names else []
    )
    job = item.document or item.reimport.document
    if job is None and item.existing_job:
        job = job_document(item.existing_job)
    location, runs_as = place.describe(job or {})
    return {
        "name": entry.name,
        "file": entry.line.file if entry.line else "",
        "line": entry.line.number if entry.line else 0,
        "location": location,
        "runs_as": runs_as,
        "job_id": item.existing_job.id if item.existing_job else None,
        "schedule": entry.schedule,
        "outcome": item.outcome,
        "job": f"{namespace}/{item.job}" if item.job else None,
        "differs": list(item.differs),
        "changes": [_change_document(change) for change in item.reimport.changes],
        "conflicts": [_change_document(conflict) for conflict in item.reimport.conflicts],
        "notes": [*entry.notes, *off, *notes],
        "reason": entry.reason,
        "hint": entry.hint,
        "next": [rfc3339(fire) for fire in item.times.here],
        "next_there": [rfc3339(fire) for fire in item.times.there],
    }


def note_document(note: Note) -> ImportNote:
    """Return the report on a variable or file that does not become a job."""
    return {
        "name": note.name,
        "file": note.line.file,
        "line": note.line.number,
        "reason": note.reason,
        "hint": note.hint,
    }


def _change_document(change: merge.FieldChange) -> FieldChange:
    return {"field": change.field, "here": change.current, "there": change.incoming}
