"""Imports finished runs from other systems into the history, each only once."""

from __future__ import annotations

import asyncio
import hashlib
import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

import msgspec

from app.writes.gate import Gate
from app.writes.refused import Refused, refused
from engine.core import limits
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant, imported_execution_id, imported_job_id
from engine.model.jobs.job import Job
from engine.model.runs.finished_run import FinishedRun
from engine.state.messages import Accepted
from engine.state.messages.imports import ImportedJob, ImportedRun, ImportExecutions

ROW_BYTES: Final = 200
"""Approximate size of an imported run in the Raft log, excluding its error text."""
TRIES: Final = 5
WAIT_S: Final = 10.0
_LABEL: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}")


@dataclass(frozen=True, slots=True)
class Imported:
    """Result of a history import: the number of new runs, and the indexes of the duplicates."""

    imported: int
    repeated: tuple[int, ...]


class ImportWrites:
    """Write operations that import past runs into the history."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer
        self._view = gate.view
        self._find = gate.find_imported

    async def take(
        self,
        label: str,
        runs: Sequence[FinishedRun],
        *,
        actor: str,
        request_id: str,
        dry_run: bool = False,
        owners: Sequence[ImportedJob] = (),
        known: Collection[int] = (),
    ) -> Imported:
        """Import finished runs into the history, skipping those already imported under the label.

        `owners` has the job of each run, by default the one with the run's name. A run is
        identified by its own name, so that renaming its job does not cause duplicates. `known` has
        the indexes of the runs that are stored under other labels, which are skipped too.

        Raises:
            InvalidDocument: the label is invalid, or the batch is empty or too large.
            Refused: other imports under the same label kept interfering.
            NotReady: this node's history is too far behind to detect duplicates.
        """
        _check(label, runs)
        owners = owners or [
            owner_of(label, run, self._view.job(f"{run.namespace}/{run.name}")) for run in runs
        ]
        # Check permissions first, because even a dry run reveals which runs exist.
        namespaces = dict.fromkeys(owner.namespace for owner in owners)
        jobs = tuple(ImportedJob("", namespace, "", {}) for namespace in namespaces)
        asked_for = ImportExecutions(label=label, known_upto=0, jobs=jobs, runs=())
        self._proposer.check(asked_for, actor)
        names = [candidate_ids(label, run) for run in runs]
        candidates = list({run_id for known_as in names for run_id in known_as})
        text = "".join(run_id for known_as in names for run_id in known_as)
        batch = hashlib.blake2b(text.encode(), digest_size=8).hexdigest()
        for number in range(TRIES):
            latest = self._view.last_import(label)
            upto, existing = await asyncio.to_thread(self._find, label, candidates, latest, WAIT_S)
            assigned = enumerate(_assign_ids(runs, names, existing))
            ids = [None if index in known else run_id for index, run_id in assigned]
            repeated = tuple(index for index, identity in enumerate(ids) if identity is None)
            fresh = len(runs) - len(repeated)
            if dry_run or not fresh:
                return Imported(fresh, repeated)
            rows = zip(ids, runs, owners, strict=True)
            chosen = [(run_id, run, owner) for run_id, run, owner in rows if run_id is not None]
            command = _command(label, upto, chosen)
            # Results are cached by request ID. Each try therefore needs its own ID, and so does a
            # different batch that is sent under the same key.
            result = await self._proposer.send(command, actor, f"{request_id}:{batch}:{number}")
            if isinstance(result, Accepted):
                return Imported(fresh, repeated)
            if result.code != "CONFLICT":
                raise refused(result)
        raise Refused(
            "CONFLICT", f"other imports under the label {label} are in progress; try again"
        )


def owner_of(label: str, run: FinishedRun, job: Job | None) -> ImportedJob:
    """Return the job under which a run is stored. An unknown job gets an import-specific ID."""
    if job is None:
        job_id = imported_job_id(label, run.namespace, run.name)
        return ImportedJob(job_id, run.namespace, run.name, {})
    return ImportedJob(job.id, job.namespace, job.name, dict(job.spec.tags))


def _command(
    label: str, upto: int, chosen: Sequence[tuple[str, FinishedRun, ImportedJob]]
) -> ImportExecutions:
    jobs = {owner.id: owner for _, _, owner in chosen}
    indexes = {job_id: index for index, job_id in enumerate(jobs)}
    rows = tuple(
        ImportedRun(
            identity,
            indexes[owner.id],
            run.due_us or run.scheduled_us,
            run.started_us,
            run.completed_us,
            run.status,
            run.trigger,
            run.attempts,
            run.status_code,
            run.error,
        )
        for identity, run, owner in chosen
    )
    reports = {identity: run.report for identity, run, _ in chosen if run.report}
    return ImportExecutions(
        label=label,
        known_upto=upto,
        jobs=tuple(jobs.values()),
        runs=rows,
        reports=reports or msgspec.UNSET,
    )


def _check(label: str, runs: Sequence[FinishedRun]) -> None:
    if not _LABEL.fullmatch(label):
        hint = "use 1 to 64 letters, digits, '.', '_' or '-', such as airflow-2026"
        raise InvalidDocument([Problem("label", f"{label[:80]!r} is not a valid label", hint)])
    if not 1 <= len(runs) <= limits.IMPORT_RUNS.maximum:
        hint = (
            f"the limit is 1 to {limits.IMPORT_RUNS.maximum} runs per request: send several batches"
        )
        raise InvalidDocument(
            [
                Problem(
                    "executions",
                    f"the batch has {len(runs)} runs, which is outside the limit",
                    hint,
                )
            ]
        )
    size = sum(len(run.error.encode("utf-8", "replace")) + ROW_BYTES for run in runs)
    size += sum(len(msgspec.json.encode(run.report)) for run in runs if run.report)
    if size > limits.IMPORT_RUNS_SIZE.maximum:
        hint = f"the limit is {limits.IMPORT_RUNS_SIZE.amount} per request: send several batches"
        raise InvalidDocument(
            [Problem("executions", f"the batch is too large, at about {size} bytes", hint)]
        )


def candidate_ids(label: str, run: FinishedRun) -> tuple[str, ...]:
    """Return an imported run's possible IDs: by time, by end time, and by its original ID.

    A fire time has only one run, even if its end time has changed. A start time may have several.
    """
    parts = (label, run.namespace, run.name, run.scheduled_us)
    by_time = imported_execution_id(*parts)
    if run.is_fire_time and not run.run_id:
        return (by_time,)
    by_end = imported_execution_id(*parts, f"end:{run.completed_us}")
    if not run.run_id:
        return by_time, by_end
    return by_time, by_end, imported_execution_id(*parts, f"run:{run.run_id}")


def _assign_ids(
    runs: Sequence[FinishedRun], names: Sequence[tuple[str, ...]], existing: Mapping[str, Instant]
) -> list[str | None]:
    """Return each run's new ID, or None if it is already imported or earlier in the batch.

    A run that was first imported without a source ID is recognized by its end time if it is
    imported again with one.
    """
    taken = dict(existing)
    ids: list[str | None] = []
    for run, (by_time, *other_ids) in zip(runs, names, strict=True):
        if run.run_id:
            by_end, chosen = other_ids
            is_there = (
                chosen in taken or by_end in existing or existing.get(by_time) == run.completed_us
            )
        else:
            ended = taken.get(by_time)
            chosen = by_time if ended is None or not other_ids else other_ids[0]
            is_there = chosen in taken or ended == run.completed_us
        taken[chosen] = run.completed_us
        ids.append(None if is_there else chosen)
    return ids
