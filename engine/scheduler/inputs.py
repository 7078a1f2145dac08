"""Puts the values of events and workflow steps into a job's request, subject to policies."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from engine.core.ids import Instant
from engine.model.change import changed
from engine.model.execution import Change
from engine.model.expression import Faulty
from engine.model.inputs import with_values
from engine.model.job import Job
from engine.model.references import change_has_escapes
from engine.state.view import View


def allowed_change(view: View, job: Job, values: Mapping[str, Any], now: Instant) -> Change | None:
    """Return a run's request overrides for these values; None if the job has no expressions.

    Raises:
        Faulty: a value is not valid in its field, or a policy forbids the resulting request.
    """
    change = with_values(job.spec, values)
    if change is not None and change_has_escapes(change) and view.level() < 4:
        raise Faulty(
            "a value looks like a secret reference, and older nodes cannot send it unchanged; "
            "upgrade all nodes"
        )
    if change is not None and (reason := view.denial_of_change(job, changed(job, change), now)):
        raise Faulty(reason)
    return change
