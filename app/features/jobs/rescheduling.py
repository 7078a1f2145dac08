"""Applies and undoes load-balancing schedule changes as new versions of many jobs.

Jobs that were edited in the meantime are left unchanged, unless the caller of an undo says which
of their fields to restore.
"""

from __future__ import annotations

import hashlib
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple, NotRequired, TypedDict

from app.features.jobs.bulk_schemas import BulkSkipped
from app.writes.gate import Gate
from app.writes.refused import Refused
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant, JobId, sub_request_id
from engine.history.queries.version_origins import RecordedVersion
from engine.model.jobs.job import Document
from engine.model.jobs.job_document import job_document
from engine.model.jobs.origin import OriginKind, VersionOrigin
from engine.state.view import View
from engine.timing.periods import Covers


class StartChange(NamedTuple):
    """A job's new start time and window, for the version that the caller saw.

    `covers` is set if the job needs another value to keep its periods.
    """

    job_id: JobId
    name: str
    version: int
    schedule: str
    window: str
    origin: VersionOrigin
    covers: Covers | None = None


class RestoredFields(NamedTuple):
    """The former values of a job's fields, for the version that the caller saw."""

    version: int
    values: Document


class ChangedJob(TypedDict):
    """A job that a bulk schedule change edited, with its new version."""

    job_id: str
    job: str
    version: int
    schedule: NotRequired[str]


@dataclass(slots=True)
class BatchResult:
    """The result of a bulk schedule change: jobs' new versions, and skipped jobs with why."""

    batch: str
    changed: list[ChangedJob] = field(default_factory=list)
    skipped: list[BulkSkipped] = field(default_factory=list)


@dataclass(slots=True)
class MoveBatch:
    """Schedule changes applied together. `undoable` counts the jobs that an undo restores."""

    name: str
    at_us: Instant
    by: str
    note: str
    moved: int = 0
    undoable: int = 0


def batch_name(request_id: str, kind: str = "bal") -> str:
    """Name a bulk schedule change after its request ID, so that a retry finds its changes."""
    return f"{kind}_{hashlib.blake2b(request_id.encode(), digest_size=6).hexdigest()}"


async def apply_moves(
    gate: Gate,
    view: View,
    moves: Sequence[StartChange],
    *,
    batch: str,
    actor: str,
    request_id: str,
) -> BatchResult:
    """Apply each schedule change as a new job version, skipping jobs edited since the plan.

    The run of the current period is neither repeated nor skipped.
    """
    done = BatchResult(batch)
    for move in moves:
        job = view.job(move.job_id)
        if job is None or job.version != move.version:
            _skip(done, move.job_id, move.name, "changed since the plan was made")
            continue
        document = job_document(job) | {
            "schedule": move.schedule,
            "window": move.window,
            "window_start": "fixed",
        }
        if move.covers:
            document["covers"] = move.covers.value
        try:
            changed = await gate.jobs.update(
                job.id,
                document,
                actor=actor,
                request_id=sub_request_id(request_id, job.id),
                if_version=move.version,
                origin=move.origin,
                is_move=True,
            )
        except (Refused, InvalidDocument) as error:
            _skip(done, job.id, move.name, str(error))
            continue
        done.changed.append(
            {
                "job_id": job.id,
                "job": move.name,
                "version": changed.version,
                "schedule": move.schedule,
            }
        )
    return done


def result_from_versions(batch: str, noted: Iterable[RecordedVersion]) -> BatchResult:
    """Rebuild the result of an already applied bulk schedule change from job versions."""
    done = BatchResult(batch)
    for version in noted:
        name = f"{version.namespace}/{version.job_name}"
        done.changed.append({"job_id": version.job_id, "job": name, "version": version.version})
    return done


async def undo_moves(
    gate: Gate,
    view: View,
    noted: Iterable[RecordedVersion],
    *,
    batch: str,
    actor: str,
    request_id: str,
    dry_run: bool = False,
    edited: Mapping[JobId, RestoredFields] | None = None,
) -> BatchResult:
    """Undo a bulk schedule change by rolling back each job, skipping jobs edited since.

    With `dry_run`, only list the jobs that would be rolled back and the versions that they would
    get. The jobs in `edited` get those fields back, and keep their other edits.
    """
    done = BatchResult(batch)
    for version in noted:
        name = f"{version.namespace}/{version.job_name}"
        job, part = view.job(version.job_id), sub_request_id(request_id, version.job_id)
        is_as_left = job is not None and job.version == version.version
        fields = (edited or {}).get(version.job_id)
        if job is None or not (is_as_left or fields or gate.proposer.earlier_result(part)):
            reason = "it was deleted" if job is None else "it was edited since"
            _skip(done, version.job_id, name, reason)
            continue
        if dry_run:
            done.changed.append({"job_id": job.id, "job": name, "version": job.version + 1})
            continue
        try:
            if fields:
                changed = await gate.jobs.update(
                    job.id,
                    job_document(job) | fields.values,
                    actor=actor,
                    request_id=part,
                    if_version=fields.version,
                    comment=f"start time of version {version.version - 1}",
                    is_move=True,
                )
            else:
                is_move = version.origin.kind is OriginKind.PLAN
                changed, _ = await gate.versions.rollback(
                    job.id, version.version - 1, actor=actor, request_id=part, is_move=is_move
                )
        except (Refused, InvalidDocument) as error:
            _skip(done, job.id, name, error.message if isinstance(error, Refused) else str(error))
            continue
        done.changed.append(
            {
                "job_id": job.id,
                "job": name,
                "version": changed.version,
                "schedule": changed.spec.schedule,
            }
        )
    return done


def batches_of(
    noted: Iterable[RecordedVersion], view: View, in_effect: Collection[tuple[JobId, int]] = ()
) -> list[MoveBatch]:
    """Group job versions by bulk schedule change, newest first, if any can be undone.

    A job's newest version can, and so can those in `in_effect`, by job and number.
    """
    batches: dict[str, MoveBatch] = {}
    for version in noted:
        name, note = version.origin.batch, version.origin.note
        batch = batches.setdefault(name, MoveBatch(name, version.at_us, version.by, note))
        batch.moved += 1
        job = view.job(version.job_id)
        is_newest = job is not None and job.version == version.version
        batch.undoable += is_newest or (version.job_id, version.version) in in_effect
    return [batch for batch in batches.values() if batch.undoable]


def _skip(done: BatchResult, job_id: JobId, name: str, reason: str) -> None:
    done.skipped.append({"job_id": job_id, "job": name, "reason": reason})
