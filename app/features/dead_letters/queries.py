"""Finds the failed steps that their workflow no longer needs."""

from __future__ import annotations

from typing import Final

from engine.history.queries.later_runs import superseded_work
from engine.history.queries.run_contexts import contexts_of
from engine.history.queries.work import LostRun
from engine.history.readable import Readable
from engine.model.runs.context import Trigger, enclosing_work

_MAY_BE_STEPS: Final = (Trigger.WORKFLOW, Trigger.REPLAY)


def without_superseded_steps(history: Readable, letters: list[LostRun]) -> list[LostRun]:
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
