"""Enforces policies on every write and on every run that a user requests."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from contextvars import ContextVar
from dataclasses import replace
from typing import Final, NamedTuple

from app.writes.refused import Refused
from engine.core.clock import Clock
from engine.core.errors import InvalidDocument, Problem
from engine.dispatch.http.headers import ignored_headers
from engine.guard.policy.cache import PolicyCache
from engine.guard.policy.rules import Subject, Violation, job_subject, run_subject, step_subjects
from engine.guard.policy.samples import failed_policy_tests
from engine.model.jobs.job import Job, JobSpec
from engine.model.kinds import ValidatedResource
from engine.model.kinds.policy import EXECUTION, JOB, PolicySpec
from engine.model.kinds.retention import RetentionSpec
from engine.model.resource import NAMESPACE
from engine.model.runs.inputs import field_that_reads_steps
from engine.model.workflows.workflow_warnings import workflow_warnings
from engine.state.view import View

REQUEST_WARNINGS: Final[ContextVar[dict[object, Violation] | None]] = ContextVar(
    "warned", default=None
)
"""Collects the policy warnings of the current request, or None if they are not collected."""


VIOLATIONS_MAX: Final = 100


class PolicyViolationError(Refused):
    """Raised when one or more policies deny a change or a run.

    Attributes:
        violations: the violated rules, up to the first hundred.
    """

    def __init__(self, problems: Sequence[Problem], violations: Sequence[Violation]):
        first = violations[0]
        rest = f" (and {len(violations) - 1} more)" if len(violations) > 1 else ""
        message = f"the policy {first.title} forbids this: {first.message}{rest}"
        super().__init__("POLICY_VIOLATION", message, tuple(problems[:VIOLATIONS_MAX]))
        self.violations = tuple(violations[:VIOLATIONS_MAX])

    def with_problems(self, problems: Iterable[Problem]) -> PolicyViolationError:
        """Return a copy of this error with other problems, named by their path in the request."""
        return PolicyViolationError(tuple(problems), self.violations)


def merge_violations(errors: Iterable[PolicyViolationError]) -> PolicyViolationError:
    """Merge the policy violation errors of several documents into one."""
    all_errors = list(errors)
    problems = [problem for error in all_errors for problem in error.problems]
    return PolicyViolationError(
        problems, [broken for error in all_errors for broken in error.violations]
    )


class Change(NamedTuple):
    """A change to check against policies: its new state and, optionally, its previous one.

    If `before` is given, only new violations count. `field_prefix` is the prefix of its field
    names, such as `jobs[3].`.
    """

    after: Subject
    before: Subject | None = None
    field_prefix: str = ""


class Policies:
    """Checks changes and runs against the cluster's current policies.

    Args:
        view: the state with the policies.
        clock: determines which policies are in effect.
    """

    def __init__(self, view: View, clock: Clock):
        self._cache = PolicyCache(view.resources, lambda: view.resource_changes)
        self._view = view
        self._clock = clock

    def check(self, changes: Iterable[Change]) -> None:
        """Check changes against the policies, and collect any warnings.

        Raises:
            PolicyViolationError: lists every violated rule.
        """
        now, policies = self._clock.now_us(), self._cache.policies
        problems: list[Problem] = []
        denied: list[Violation] = []
        for after, before, prefix in changes:
            denials, warnings = policies.evaluate_change(after, before, now)
            problems += [_problem(denial, prefix) for denial in denials]
            denied += denials
            gathered = REQUEST_WARNINGS.get()
            if gathered is not None:
                about = after.namespace, after.name
                gathered |= {(about, warning.key): warning for warning in warnings}
        if denied:
            raise PolicyViolationError(problems, denied)

    def check_jobs(self, jobs: Sequence[tuple[JobSpec, bool]], before: Job | None = None) -> None:
        """Check jobs, each a (spec, enabled) pair, against the policies.

        If `before` is given, only new violations count.

        Raises:
            PolicyViolationError: lists every violated rule.
        """
        saved_specs = {f"{spec.namespace}/{spec.name}": spec for spec, _ in jobs}

        def find(name: str) -> JobSpec | None:
            """Return a job's definition, unless the caller might not be allowed to see it."""
            job = self._view.job(name) if name.startswith(f"{spec.namespace}/") else None
            return saved_specs.get(name) or (job.spec if job else None)

        for spec, _ in jobs:
            if not spec.is_workflow and (field := field_that_reads_steps(spec)):
                message = (
                    f"{spec.name}: only workflows pass outputs, so `steps` has no value in this "
                    "job's own runs; make both jobs steps of a workflow, or declare an input"
                )
                add_warning("job", (spec.namespace, spec.name), field, message)
            _warn_about_sql_scripts(spec)
            if spec.is_workflow:
                for problem in workflow_warnings(spec, find):
                    warn(spec, problem)
            elif headers := spec.webhook.headers:
                for name in ignored_headers(headers, has_body=bool(spec.webhook.body)):
                    message = f"{spec.name}: Chronos sets {name} itself and ignores this value"
                    field = f"webhook.headers.{name}"
                    add_warning("job", (spec.namespace, spec.name), field, message)
            if spec.report and spec.report.scope:
                scopes = {spec.report.scope} - {saved.namespace for saved, _ in jobs}
                self._warn_if_unknown(scopes, "job", (spec.namespace, spec.name), "dispatch.report")
        if not self._cache.policies.has_policies_for(JOB):
            return
        previous = job_subject(before.spec, before.enabled) if before else None
        prefixes = [f"jobs[{index}]." if len(jobs) > 1 else "" for index in range(len(jobs))]
        changes = [
            Change(job_subject(spec, enabled), previous, prefix)
            for prefix, (spec, enabled) in zip(prefixes, jobs, strict=True)
        ]
        steps = step_subjects(before.spec, before.enabled) if before else {}
        changes += [
            Change(step, steps.get(node), f"{prefix}nodes.{node}.")
            for prefix, (spec, enabled) in zip(prefixes, jobs, strict=True)
            for node, step in step_subjects(spec, enabled).items()
        ]
        self.check(changes)

    def check_run(self, job: Job) -> None:
        """Check a run that a user has requested against the policies.

        Raises:
            PolicyViolationError: lists every violated rule.
        """
        if self._cache.policies.has_policies_for(EXECUTION):
            steps = step_subjects(job.spec, type_=EXECUTION)
            changes = [Change(step, None, f"nodes.{node}.") for node, step in steps.items()]
            self.check([Change(run_subject(job.spec)), *changes])

    def check_documents(
        self, documents: Sequence[ValidatedResource], *, is_one: bool = False
    ) -> None:
        """Check resources against the policies, and run the tests of any that are policies.

        Raises:
            InvalidDocument: a policy's test does not give its expected result.
            PolicyViolationError: lists every violated rule.
        """
        prefixes = ["" if is_one else f"[{index}]." for index in range(len(documents))]
        problems = [
            replace(problem, field=f"{prefix}{problem.field}")
            for prefix, written in zip(prefixes, documents, strict=True)
            if written.kind == "policy"
            for problem in failed_policy_tests(
                written.name, PolicySpec.model_validate(written.body)
            )
        ]
        InvalidDocument.raise_if_any(problems)
        for written in documents:
            if written.kind == "retention":
                rules = RetentionSpec.model_validate(written.body).rules
                scopes = {rule.namespace or rule.job.rpartition("/")[0] for rule in rules}
                self._warn_if_unknown(scopes, written.kind, ("", written.name), "rules")
        self.check(
            Change(_resource_subject(written), None, prefix)
            for prefix, written in zip(prefixes, documents, strict=True)
            if self._cache.policies.has_policies_for(written.kind)
        )

    def _warn_if_unknown(
        self, namespaces: set[str], kind: str, subject: tuple[str, str], field: str
    ) -> None:
        """Warn about namespaces that may be misspelt. They may also be created later."""
        known = {job.namespace for job in self._view.jobs()}
        known.update(namespace.name for namespace in self._view.resources(NAMESPACE))
        if unknown := sorted(namespaces - known - {""}):
            reasons = ", and ".join(f"the namespace {name} has no jobs" for name in unknown)
            add_warning(kind, subject, field, f"{subject[1]}: {reasons}; check the spelling")

    def distinguishes(self, job: Job, spec: JobSpec) -> bool:
        """Return whether policy results for a job depend on which fields were set explicitly."""
        policies = self._cache.policies
        if not (policies.has_policies_for(JOB) or policies.has_policies_for(EXECUTION)):
            return False
        return self._violation_keys(job.spec, job.enabled) != self._violation_keys(
            spec, job.enabled
        )

    def _violation_keys(self, spec: JobSpec, enabled: bool) -> set[object]:
        now, policies = self._clock.now_us(), self._cache.policies
        subjects = (
            job_subject(spec, enabled),
            run_subject(spec),
            *step_subjects(spec, enabled).values(),
            *step_subjects(spec, type_=EXECUTION).values(),
        )
        return {
            violation.key
            for subject in subjects
            for violations in policies.evaluate(subject, now)
            for violation in violations
        }


def _resource_subject(written: ValidatedResource) -> Subject:
    """Return the input that policies evaluate for a resource, as the user wrote it."""
    namespace = {"namespace": written.namespace} if written.namespace else {}
    document = {**written.written_fields, "name": written.name, **namespace}
    return Subject(written.kind, written.namespace, written.name, lambda: document)


def _problem(violation: Violation, prefix: str) -> Problem:
    hint = f"rule {violation.rule} of the policy {violation.policy}"
    return Problem(f"{prefix}{violation.field}", violation.message, hint)


def warn(workflow: JobSpec, problem: Problem) -> None:
    """Add a built-in warning about a workflow to the response. It belongs to no policy."""
    message = f"{workflow.name}: {problem.reason}; {problem.hint}"
    add_warning("workflow", (workflow.namespace, workflow.name), problem.field, message)


def _warn_about_sql_scripts(spec: JobSpec) -> None:
    """Warn about SQL with several statements. Only the server can tell for certain."""
    for step, part in (spec.steps or {"": spec}).items():
        if part.target is None or part.protocol != "sql":
            continue
        from engine.model.expressions.placeholders import has_several_statements  # rarely needed

        if has_several_statements(part.target.options["statement"]):
            message = (
                f"{spec.name}{step and f', step {step}'}: the database will reject several SQL "
                "statements at once; put them in a procedure and CALL it, or on PostgreSQL in "
                "DO $$ BEGIN ... END $$"
            )
            field = f"nodes.{step}" if step else "dispatch.sql.statement"
            add_warning("job", (spec.namespace, spec.name), field, message)


def add_warning(kind: str, subject: tuple[str, str], field: str, message: str) -> None:
    """Add a built-in warning about a job or resource, by (namespace, name), to the response."""
    if (gathered := REQUEST_WARNINGS.get()) is not None:
        warning = Violation("", "", kind, message, "warning", field, None)
        gathered[subject, warning.key] = warning
