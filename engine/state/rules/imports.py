"""State machine rules that import finished runs into the history exactly once.

The proposer checks its history, leaves out the runs that are already there, and reports the log
index up to which it checked. The command is only accepted if no later entry imported under the same
label. Thanks to this compare-and-set, the state only needs one index per label, however many runs
were imported.
"""

from __future__ import annotations

from typing import Final

from engine.core import limits
from engine.core.ids import Instant
from engine.model.runs.execution import Status
from engine.state.messages import Accepted, Rejected
from engine.state.messages.imports import (
    DeleteHistory,
    ExecutionsImported,
    ImportDeleted,
    ImportedRun,
    ImportExecutions,
    PruneHistory,
)
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import IMPORT_LABELS_MAX, State

INSTANT_US_MAX: Final[Instant] = 4_102_444_800_000_000  # the year 2100
FINAL: Final = frozenset(Status) - {Status.PENDING, Status.RUNNING}


@decides(ImportExecutions)
def import_runs(state: State, command: ImportExecutions, context: Context) -> Decision:
    """Import all of the runs, or none if the proposer's view of the history is out of date."""
    if not command.label or not 1 <= len(command.runs) <= limits.IMPORT_RUNS.maximum:
        message = f"{len(command.runs)} executions under the label {command.label!r}"
        hint = f"provide a label and 1 to {limits.IMPORT_RUNS.maximum} runs"
        return Rejected(code="VALIDATION_ERROR", message=message, field="executions", hint=hint)
    unfit = sum(not _is_storable(run, len(command.jobs)) for run in command.runs)
    if unfit:
        message = f"{unfit} executions are not over, or name a job or a time that cannot be"
        return Rejected(code="VALIDATION_ERROR", message=message, field="executions")
    latest = state.imports.get(command.label, state.imports_floor)
    if command.known_upto < latest:
        message = f"entry {latest} imported under the label {command.label} meanwhile"
        hint = "check again which runs have already been imported"
        return Rejected(code="CONFLICT", message=message, field="label", hint=hint)
    yield ExecutionsImported(
        label=command.label,
        index=context.index,
        jobs=command.jobs,
        runs=command.runs,
        reports=command.reports,
    )
    return Accepted(value=len(command.runs))


def _is_storable(run: ImportedRun, jobs: int) -> bool:
    """Return whether a run fits in a history row. One that does not would stop the writer."""
    times = (run.scheduled_us, run.started_us or 0, run.completed_us)
    return (
        0 <= run.job < jobs
        and run.status in FINAL
        and all(0 <= at <= INSTANT_US_MAX for at in times)
        and all(0 <= number < 1 << 31 for number in (run.attempts, run.status_code))
    )


@decides(DeleteHistory)
def delete_history(state: State, command: DeleteHistory, context: Context) -> Decision:
    """Accept a request to delete history. Its result is the audit record that nodes act on."""
    if any(job in state.jobs for job in command.jobs):
        return Rejected(code="CONFLICT", message="only the runs of deleted jobs can be deleted")
    for label in command.labels:
        yield ImportDeleted(label=label, index=context.index)
    return Accepted(
        value={"index": context.index, "labels": [*command.labels], "jobs": [*command.jobs]}
        | ({"namespace": command.namespace} if command.namespace else {})
    )


@decides(PruneHistory)
def prune_history(state: State, command: PruneHistory, context: Context) -> Decision:
    """Accept a request to prune, which each node finds in its audit log."""
    yield from ()
    return Accepted(value={"index": context.index})


@evolves(ImportDeleted)
@evolves(ExecutionsImported)
def runs_imported(state: State, event: ExecutionsImported | ImportDeleted) -> None:
    """Store the log index of the latest import or deletion of runs under a label.

    Beyond the limit, the least recently used label is dropped, and `imports_floor` takes its place.
    """
    state.imports.pop(event.label, None)
    state.imports[event.label] = event.index
    while len(state.imports) > IMPORT_LABELS_MAX:
        oldest = next(iter(state.imports))
        state.imports_floor = max(state.imports_floor, state.imports.pop(oldest))
