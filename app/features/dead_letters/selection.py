"""Selects dead letters by job, target, and whether their job has since recovered."""

from __future__ import annotations

from bisect import bisect_right
from dataclasses import replace
from itertools import accumulate
from typing import Final, NamedTuple

from msgspec import json

from app.features.dead_letters.queries import without_superseded_steps
from app.writes.refused import values_not_stored
from engine.core import limits
from engine.core.clock import DAY_US, FOREVER_US
from engine.core.ids import Instant
from engine.dispatch.target_names import job_target_name, normalize_target_name
from engine.history.queries.run_contexts import contexts_of
from engine.history.queries.work import LostRun, last_done, lost_runs
from engine.history.readable import Readable
from engine.model.jobs.job import Job
from engine.model.runs.inputs import takes_values
from engine.model.runs.outcome import Outcome
from engine.model.runs.redrive import Redrive
from engine.model.runs.redrive_document import DeadLetterSelection
from engine.model.workflows.workflow import is_step
from engine.state.view import View

DAYS: Final = 7
CONTEXT_BYTES_MAX: Final = 4 << 20
"""The total size of the inputs and events of one redrive, which must fit in a log entry."""


class DeadLetterEntry(NamedTuple):
    """A run that failed permanently, with the current version of its job.

    `is_recovered` is set if a later run of the job succeeded.
    """

    run: LostRun
    job: Job
    is_recovered: bool

    @property
    def target(self) -> str:
        """The name of the target that the failed run would be resent to."""
        return job_target_name(self.job.spec)


def default_to_last_week(chosen: DeadLetterSelection, now_us: Instant) -> DeadLetterSelection:
    """Limit a dead letter query to the last week, unless it names a start time or runs."""
    if chosen.since_us is not None or chosen.executions is not None:
        return chosen
    return chosen._replace(since_us=now_us - DAYS * DAY_US)


def find_dead_letters(
    history: Readable, view: View, chosen: DeadLetterSelection
) -> tuple[list[DeadLetterEntry], bool]:
    """Return the selected dead letters, newest first, and whether there are more.

    Runs that are being resent or are queued for it are excluded, as are runs of deleted jobs.
    The selection names its job by ID.
    """
    runs = lost_runs(
        history,
        Outcome.FAILED,
        (chosen.since_us or 0, FOREVER_US if chosen.until_us is None else chosen.until_us),
        limits.REDRIVE_RUNS.maximum + 1,
        job_id=chosen.job or None,
        namespace=chosen.namespace or None,
        ids=chosen.executions,
    )
    busy, target = _being_resent(view), normalize_target_name(chosen.target)
    letters = []
    done_us = (
        last_done(history, {run.job_id for run in runs}, min(run.scheduled_us for run in runs))
        if runs
        else {}
    )
    for run in without_superseded_steps(history, runs[: limits.REDRIVE_RUNS.maximum]):
        job = view.job(run.job_id)
        # a workflow is restarted instead
        if job is None or not job.spec.has_target or is_step(job.id):
            continue
        if run.id in busy or run.work in busy:
            continue
        is_recovered = done_us.get(job.id, 0) > run.scheduled_us
        letter = DeadLetterEntry(run, job, is_recovered)
        if target and letter.target != target:
            continue
        if chosen.recovered in (None, letter.is_recovered):
            letters.append(letter)
    return letters, len(runs) > limits.REDRIVE_RUNS.maximum


def _being_resent(view: View) -> set[str]:
    """Return the IDs and the work of the failed runs that are being repeated."""
    busy = {run for redrive in view.redrives() for run, _ in redrive.runs}
    busy.update(work for repair in view.repairs() for work in filter(repair.will_run, repair.items))
    for execution in view.open_executions():
        busy |= {execution.replay_of, execution.full_context.work}
    return busy


def plan_redrive(history: Readable, letters: list[DeadLetterEntry], blank: Redrive) -> Redrive:
    """Fill a redrive with dead letters, oldest first. Its note says how many were left out.

    Raises:
        Refused: every run needs values that a repeat would not have.
    """
    contexts = contexts_of(history, [letter.run.id for letter in letters])
    repeatable = [
        letter
        for letter in reversed(letters)
        if (context := contexts.get(letter.run.id))
        and not (context.is_partial and takes_values(letter.job.spec))
    ]
    if not repeatable:
        raise values_not_stored(letters[0].job)
    sizes = accumulate(len(json.encode(contexts[letter.run.id])) for letter in repeatable)
    chosen = repeatable[: max(1, bisect_right([*sizes], CONTEXT_BYTES_MAX))]
    left_out = {
        "they need inputs or an event that were not recorded": len(letters) - len(repeatable),
        "their values are too large for one redrive; start another": len(repeatable) - len(chosen),
    }
    notes = [f"{count:,} left out, because {cause}" for cause, count in left_out.items() if count]
    copied = [letter.run for letter in chosen]
    return replace(
        blank,
        runs=tuple((letter.run.id, letter.job.id) for letter in chosen),
        namespaces=tuple(sorted({letter.job.namespace for letter in chosen})),
        total=len(chosen),
        note="; ".join(filter(None, (blank.note, *notes))),
        contexts={run.id: contexts[run.id] for run in copied},
        failed_us={run.id: run.completed_us for run in copied},
    )
