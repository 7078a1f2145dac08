"""The records of the state that quote the output of finished runs, and their redaction.

The state machine cannot decrypt a redacted text. So the proposer finds the quotations, and its
command has the new form of each, under a hash of the old one.
"""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Collection, Mapping
from functools import partial
from typing import Any

from msgspec import structs

from engine.core.ids import ExecutionId, Instant, JobId
from engine.model.incident import Incident
from engine.model.jobs.health import LastRun
from engine.model.runs.redaction import Replacer
from engine.model.runs.work import WorkRecord
from engine.state.state import State

Quotations = dict[str, dict[str, str]]
"""By the key of a record, its new texts under the hashes of the old ones."""


def find_quotations(
    state: State,
    replacer: Replacer,
    runs: Mapping[ExecutionId, tuple[JobId, Instant]],
    incidents: Collection[str],
) -> Quotations:
    """Return what changes in the records of some runs, given with their job and fire time."""
    found: Quotations = {}

    def note(key: str, text: str, *, is_data: bool = False) -> str:
        if (new := (replacer.for_data() if is_data else replacer).replace(text)) != text:
            found.setdefault(key, {})[_digest(text)] = new
        return text

    # The state quotes a run's output in three places: incidents, work records and latest results.
    for key, incident in state.incidents.items():
        quoted = (incident.execution_id, *(job.execution_id for job in incident.affected.values()))
        if key in incidents or any(run in runs for run in quoted):
            _rewritten(incident, partial(note, key))
    for key, work in state.work.records.items():
        if work.run in runs or (work.stand_in and work.stand_in[0] in runs):
            _rewritten(work, partial(note, key))
    for job_id, fire_us in runs.values():
        if (last := state.last_runs.get(job_id)) and last.scheduled_us == fire_us:
            _rewritten(last, partial(note, job_id))
    return found


def replace_quotations(state: State, quotations: Quotations) -> None:
    """Store the new texts. One that has changed since it was found stays as it is."""
    tables: tuple[dict[str, Any], ...] = state.incidents, state.work.records, state.last_runs
    for key, texts in quotations.items():
        for records in tables:
            if key in records:
                records[key] = _rewritten(records[key], partial(_new_text, texts))


def _new_text(texts: Mapping[str, str], old: str, **_: bool) -> str:
    return texts.get(_digest(old), old)


def _digest(text: str) -> str:
    return hashlib.sha256(text.encode(errors="replace")).hexdigest()[:16]


def _rewritten(
    record: Incident | WorkRecord | LastRun, change: Callable[..., str]
) -> Incident | WorkRecord | LastRun:
    if isinstance(record, Incident):
        affected = {
            key: structs.replace(job, cause=change(job.cause))
            for key, job in record.affected.items()
        }
        return structs.replace(record, cause=change(record.cause), affected=affected)
    if record.outputs:
        outputs = {
            change(name): change(text, is_data=True) for name, text in record.outputs.items()
        }
        record = structs.replace(record, outputs=outputs)
    if isinstance(record, WorkRecord):
        return structs.replace(record, reason=change(record.reason))
    return record
