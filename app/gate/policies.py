"""Policies: what is written, and run on request, must be as they say."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from contextvars import ContextVar
from dataclasses import replace
from typing import Final, NamedTuple

from app.gate.refused import Refused
from engine.core.clock import Clock
from engine.core.errors import InvalidDocument, Problem
from engine.guard.policy.book import Book
from engine.guard.policy.rules import Subject, Violation, job_subject, run_subject, step_subjects
from engine.guard.policy.samples import faults
from engine.model.job import Job, JobSpec
from engine.model.kinds import Written
from engine.model.kinds.policy import EXECUTION, JOB, PolicySpec
from engine.model.workflow_warnings import workflow_warnings
from engine.state.view import View

WARNED: Final[ContextVar[dict[object, Violation] | None]] = ContextVar("warned", default=None)
"""Where the warnings of a request are gathered, if anybody does."""


SHOWN_MAX: Final = 100


class Violated(Refused):
    """Policies do not let something pass.

    Attributes:
        violations: the rules that do not hold, the first hundred.
    """

    def __init__(self, problems: Sequence[Problem], violations: Sequence[Violation]):
        first = violations[0]
        rest = f" (and {len(violations) - 1} more)" if len(violations) > 1 else ""
        message = f"the policy {first.title} forbids this: {first.message}{rest}"
        super().__init__("POLICY_VIOLATION", message, tuple(problems[:SHOWN_MAX]))
        self.violations = tuple(violations[:SHOWN_MAX])

    def at(self, problems: Iterable[Problem]) -> Violated:
        """The same, with the fields named by where they stand in a request."""
        return Violated(tuple(problems), self.violations)


def together(errors: Iterable[Violated]) -> Violated:
    """Several documents' as one."""
    found = list(errors)
    problems = [problem for one in found for problem in one.problems]
    return Violated(problems, [broken for one in found for broken in one.violations])


class Change(NamedTuple):
    """What is written: as it will be, and as it was where only what it breaks anew counts.

    `place` begins the names of its fields, as in `jobs[3].`.
    """

    after: Subject
    before: Subject | None = None
    place: str = ""


class Policies:
    """Asks the policies that the cluster has now.

    Args:
        view: where they are known.
        clock: says which of them hold.
    """

    def __init__(self, view: View, clock: Clock):
        self._book = Book(view.resources, lambda: view.resource_changes)
        self._clock = clock

    def check(self, changes: Iterable[Change]) -> None:
        """Let pass what no policy denies, and note what they warn of.

        Raises:
            Violated: with every rule that does not hold.
        """
        now, policies = self._clock.now_us(), self._book.policies
        problems: list[Problem] = []
        denied: list[Violation] = []
        for after, before, place in changes:
            denials, warnings = policies.judge_change(after, before, now)
            problems += [_problem(one, place) for one in denials]
            denied += denials
            gathered = WARNED.get()
            if gathered is not None:
                about = after.namespace, after.name
                gathered |= {(about, one.key): one for one in warnings}
        if denied:
            raise Violated(problems, denied)

    def check_jobs(self, jobs: Sequence[tuple[JobSpec, bool]], before: Job | None = None) -> None:
        """The same for jobs: each a spec, and whether it is enabled; `before` as in `Change`.

        Raises:
            Violated: with every rule that does not hold.
        """
        for spec, _ in jobs:
            if spec.is_workflow:
                for problem in workflow_warnings(spec):
                    warn(spec, problem)
        if not self._book.policies.are_about(JOB):
            return
        known = job_subject(before.spec, before.enabled) if before else None
        places = [f"jobs[{place}]." if len(jobs) > 1 else "" for place in range(len(jobs))]
        changes = [
            Change(job_subject(spec, enabled), known, place)
            for place, (spec, enabled) in zip(places, jobs, strict=True)
        ]
        steps = step_subjects(before.spec, before.enabled) if before else {}
        changes += [
            Change(step, steps.get(node), f"{place}nodes.{node}.")
            for place, (spec, enabled) in zip(places, jobs, strict=True)
            for node, step in step_subjects(spec, enabled).items()
        ]
        self.check(changes)

    def check_run(self, job: Job) -> None:
        """The same for a run that somebody asks for.

        Raises:
            Violated: with every rule that does not hold.
        """
        if self._book.policies.are_about(EXECUTION):
            steps = step_subjects(job.spec, type_=EXECUTION)
            changes = [Change(step, None, f"nodes.{node}.") for node, step in steps.items()]
            self.check([Change(run_subject(job.spec)), *changes])

    def check_documents(self, documents: Sequence[Written], *, is_one: bool = False) -> None:
        """The same for things of other kinds; of policies, their own tests.

        Raises:
            InvalidDocument: a test of a policy comes out otherwise than it says.
            Violated: with every rule that does not hold.
        """
        places = ["" if is_one else f"[{place}]." for place in range(len(documents))]
        problems = [
            replace(one, field=f"{place}{one.field}")
            for place, written in zip(places, documents, strict=True)
            if written.kind == "policy"
            for one in faults(written.name, PolicySpec.model_validate(written.body))
        ]
        if problems:
            raise InvalidDocument(problems)
        self.check(
            Change(_thing(written), None, place)
            for place, written in zip(places, documents, strict=True)
            if self._book.policies.are_about(written.kind)
        )

    def tell_apart(self, job: Job, spec: JobSpec) -> bool:
        """Whether they say something else of a job where the same values are written otherwise."""
        policies = self._book.policies
        if not (policies.are_about(JOB) or policies.are_about(EXECUTION)):
            return False
        return self._said(job.spec, job.enabled) != self._said(spec, job.enabled)

    def _said(self, spec: JobSpec, enabled: bool) -> set[object]:
        now, policies = self._clock.now_us(), self._book.policies
        subjects = job_subject(spec, enabled), run_subject(spec)
        return {
            one.key for each in subjects for found in policies.judge(each, now) for one in found
        }


def _thing(written: Written) -> Subject:
    """A thing of another kind, as somebody wrote it."""
    place = {"namespace": written.namespace} if written.namespace else {}
    document = {**written.said, "name": written.name, **place}
    return Subject(written.kind, written.namespace, written.name, lambda: document)


def _problem(violation: Violation, place: str) -> Problem:
    hint = f"rule {violation.rule} of the policy {violation.policy}"
    return Problem(f"{place}{violation.field}", violation.message, hint)


def warn(workflow: JobSpec, problem: Problem) -> None:
    """Add a built-in warning about a workflow to the response. It belongs to no policy."""
    message = f"{workflow.name}: {problem.reason}; {problem.hint}"
    add_warning("workflow", (workflow.namespace, workflow.name), problem.field, message)


def add_warning(kind: str, subject: tuple[str, str], field: str, message: str) -> None:
    """Add a built-in warning about a namespace and name to the response."""
    if (gathered := WARNED.get()) is not None:
        warning = Violation("", "", kind, message, "warning", field, None)
        gathered[subject, warning.key] = warning
