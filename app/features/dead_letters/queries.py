"""Queries dead letters: runs that failed permanently and have not been run again."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, Literal, NamedTuple

from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.queries.later_runs import superseded_work
from engine.history.queries.run_contexts import contexts_of
from engine.history.readable import Readable
from engine.history.storage.sqlfiles import sql
from engine.model.runs.context import Trigger, enclosing_work

_MAY_BE_STEPS: Final = (Trigger.WORKFLOW, Trigger.REPLAY)


class DeadLetter(NamedTuple):
    """A run that failed permanently and was not run again. Times are microseconds UTC."""

    id: ExecutionId
    job_id: JobId
    status: Literal["failed", "unknown"]
    error: str
    status_code: int
    attempts: int
    trigger: str
    scheduled_us: Instant
    completed_us: Instant
    work: str
    lost_us: Instant
    """When the work last failed, not counting its reruns and redrives."""
    cause_line: str = ""


def dead_letters(
    history: Readable,
    since_us: Instant,
    until_us: Instant,
    most: int,
    *,
    job_id: JobId | None = None,
    namespace: str | None = None,
    ids: Sequence[ExecutionId] | None = None,
) -> list[DeadLetter]:
    """Return the dead letters that finished in [since, until), newest first.

    They can be filtered by job, namespace or run ids.
    """
    parameters = {
        "since": since_us,
        "until": until_us,
        "most": most,
        "job_id": job_id,
        "namespace": namespace,
        "ids": None if ids is None else list(ids),
    }
    with history.cursor() as db:
        return [DeadLetter(*row) for row in db.execute(sql("dead_letters"), parameters).fetchall()]


def without_superseded_steps(history: Readable, letters: list[DeadLetter]) -> list[DeadLetter]:
    """Leave out the steps that were marked as done, or whose workflow has run again since.

    The later run decides which steps are still needed. Those that fail again are new dead letters.
    """
    unlinked = [run.id for run in letters if run.trigger in _MAY_BE_STEPS and "/" not in run.work]
    works = {run: context.work for run, context in contexts_of(history, unlinked).items()}
    letters = [letter._replace(work=works.get(letter.id, letter.work)) for letter in letters]
    failures = [letter.lost_us for letter in letters if "/" in letter.work]
    if not failures:
        return letters
    latest = superseded_work(history, min(failures))
    return [
        letter
        for letter in letters
        if all(latest.get(work, 0) < letter.lost_us for work in enclosing_work(letter.work))
    ]
