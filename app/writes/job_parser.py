"""Parses job documents for a cluster, and warns about what would surprise their authors."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from msgspec import structs

from app.writes.dependency_warnings import check_upstream_names, dependency_warnings
from app.writes.job_checks import job_warnings, surprising_fields
from app.writes.policies import add_warning, warn
from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.defaults import Defaults
from engine.model.jobs.document import parse_job
from engine.model.jobs.job import Job, JobSpec, unsaved_job
from engine.model.runs.inputs import ESCAPED_MARK, evaluates_expressions, undeclared_inputs
from engine.model.workflows.workflow import jobs_run_by
from engine.state.view import View


class JobParser:
    """Checks job documents against the cluster's state and log format level."""

    def __init__(self, view: View, defaults: Defaults):
        self._view = view
        self._settings = defaults

    @property
    def defaults(self) -> Defaults:
        """The node's defaults, with the cluster's time zone unless the node's settings name one."""
        return replace(self._settings, timezone=self._settings.timezone or self._view.timezone)

    def parse(self, document: Mapping[str, Any], stored: Job | None = None) -> tuple[JobSpec, bool]:
        """Parse a job's document, and warn about inputs and expressions that would be misread."""
        spec, enabled = parse_job(document, stored, self.defaults)
        if stored and spec.is_workflow and not self._view.has_explicit_defaults:
            spec = _with_unedited_steps(spec, stored.spec)
        calendar = self._view.calendar(spec.calendar) if spec.calendar else None
        is_kept = stored and (stored.namespace, stored.spec.calendar) == (
            spec.namespace,
            spec.calendar,
        )
        if calendar and calendar.namespace and calendar.namespace != spec.namespace and not is_kept:
            reason = f"{calendar.name} belongs to the namespace {calendar.namespace}"
            raise InvalidDocument([Problem("calendar", reason, "use a shared calendar, or a copy")])
        if spec.code and (spec.region_config or self._view.locator.is_shared(spec)):
            reason = "stays in this cluster, so the job cannot be shared with other regions"
            hint = "remove region_config, and exclude the job from placement rules"
            raise InvalidDocument([Problem("code", reason, hint)])
        if spec.as_cron or spec.mail_output:
            self.warn_about_machine(spec)
        for problem in surprising_fields(document, spec, stored):
            warn(spec, problem)
        if spec.has_expressions:
            check_upstream_names(spec)
        if spec.inputs or spec.is_workflow:
            from engine.model.jobs.inputs_document import check_new_values  # few jobs have any

            check_new_values(spec, stored.spec if stored else None)
        if spec.catch_up_us and spec.labels and unsaved_job(spec).max_wait_us is None:
            reason = "catch_up_window does not limit how long a run waits for a worker"
            warn(spec, Problem("catch_up_window", reason, "set the command's max_wait for that"))
        if spec.is_workflow or not (stored or spec.has_expressions):
            return spec, enabled
        if not spec.has_expressions and evaluates_expressions(spec, None):
            reason = "runs without inputs or an event still send ${{ ... }} as text"
            hint = "to evaluate it, edit the request or declare inputs"
            warn(spec, Problem("inputs", reason, hint))
        elif spec.inputs or (enabled and spec.has_schedule):
            for name in undeclared_inputs(spec):
                reason = f"the input {name} is not declared, so runs without it will fail"
                hint = f"declare it, or write {ESCAPED_MARK} to send the expression as text"
                warn(spec, Problem(f"inputs.{name}", reason, hint))
        return spec, enabled

    def warn_about_other_jobs(self, specs: Sequence[JobSpec]) -> None:
        """Warn about surprising dependencies, and steps whose job is not stored or in `specs`.

        It is not an error, because a script may create the job after the workflow. Dry runs skip
        this check, because `apply` validates its documents one at a time.
        """
        saved = {f"{spec.namespace}/{spec.name}": spec for spec in specs}
        for spec in specs:
            for name in spec.depends_on:
                upstream = saved.get(name) or ((job := self._view.job(name)) and job.spec)
                if upstream and upstream.namespace == spec.namespace:  # others may be hidden
                    for problem in dependency_warnings(self._view, spec, upstream):
                        warn(spec, problem)
            for name in sorted(jobs_run_by(spec) - saved.keys()):
                if self._view.job(name) is None:
                    reason = f"a step runs {name}, which does not exist"
                    warn(spec, Problem("nodes", reason, "create that job before the workflow runs"))

    def warn_about_dependents(self, job: Job, spec: JobSpec) -> None:
        """Warn if a job's new fire times no longer fit those of the jobs that depend on it."""
        is_unchanged = job.spec.has_same_fire_times(spec) and job.spec.covers is spec.covers
        if is_unchanged or not spec.has_schedule:
            return
        for dependent in self._view.waited_for_by(job.id):
            if dependent.namespace == spec.namespace:  # others may be hidden
                for problem in dependency_warnings(self._view, dependent.spec, spec):
                    warn(dependent.spec, problem)

    def warn_about_machine(self, spec: JobSpec) -> None:
        for field, text in job_warnings(self._view, spec, self._settings.machine):
            add_warning("job", (spec.namespace, ""), field, text)  # once for all jobs of an import


def _with_unedited_steps(spec: JobSpec, stored: JobSpec) -> JobSpec:
    """Keep the limits of a workflow's steps until a rolling upgrade has written them down."""
    if not (spec.target and stored.target and stored.is_workflow):
        return spec
    nodes, stored_nodes = spec.target.options["nodes"], stored.target.options["nodes"]
    steps = dict(spec.steps)
    for name, step in stored.steps.items():
        if nodes.get(name) == stored_nodes[name]:
            limits = {"timeout_us": step.timeout_us, "retry_policy": step.retry_policy}
            steps[name] = structs.replace(steps[name], **limits)
    return structs.replace(spec, steps=steps)
