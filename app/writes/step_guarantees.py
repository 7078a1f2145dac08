"""Refuses an `at_most_once` workflow whose steps run jobs that may be sent twice."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.job import Guarantee, Job, JobSpec
from engine.model.workflows.workflow import job_run_by
from engine.state.view import View

_HINT: Final = (
    "set guarantee: at_most_once on that job, or guarantee: at_least_once on the step if a repeat "
    "does no harm"
)


def check_step_guarantees(
    view: View, spec: JobSpec, stored: Job | None, unsaved: Mapping[str, Job]
) -> None:
    """Refuse the steps that newly rely on the guarantee of a job which lacks it.

    `unsaved` has the jobs of the same request, by `namespace/name`.
    """
    known = _jobs_relied_on(stored.spec) if stored else {}
    problems = []
    for step, name in _jobs_relied_on(spec).items():
        other = unsaved.get(name) or view.job(name)
        if other and other.spec.guarantee is Guarantee.AT_LEAST_ONCE and known.get(step) != name:
            reason = f"the workflow is at_most_once, but {name} may be sent again after a crash"
            problems.append(Problem(f"dispatch.{spec.protocol}.nodes.{step}", reason, _HINT))
    InvalidDocument.raise_if_any(problems)


def _jobs_relied_on(spec: JobSpec) -> dict[str, str]:
    """Return the other job of each step that must run at most once."""
    if not (spec.is_workflow and spec.target and spec.guarantee is Guarantee.AT_MOST_ONCE):
        return {}
    return {
        step: name
        for step, node in spec.target.options["nodes"].items()
        if (name := job_run_by(spec, step)) and not node.get("guarantee")
    }
