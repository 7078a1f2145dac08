"""Refuses a workflow whose retries would have to guess what a cleanup step has undone."""

from __future__ import annotations

from typing import Final

from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.job import JobSpec
from engine.model.workflows.repeats import undeclared_cleanups
from engine.model.workflows.workflow import graph_of_target
from engine.state.view import View

_REASON: Final = "the step runs after a failure, so a retry must know which earlier steps it undoes"
_HINT: Final = "set undoes: STEP, or undoes: [] if it undoes nothing"


def check_step_cleanups(view: View, spec: JobSpec) -> None:
    """Require `undoes` on the steps that run after a failure, if their workflow has retries."""
    has_retries = spec.is_workflow and spec.retry_policy.max_attempts > 1
    if has_retries and spec.target and view.rules().presumes_undone_steps:
        InvalidDocument.raise_if_any(
            [
                Problem(f"dispatch.{spec.protocol}.nodes.{step}.undoes", _REASON, _HINT)
                for step in undeclared_cleanups(graph_of_target(spec.target))
            ]
        )
