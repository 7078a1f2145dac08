"""Determines which fire times of a job are denied by policies.

A job is evaluated once for each change to the job or to a policy.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Final, NamedTuple

from engine.core.ids import Instant, JobId
from engine.guard.policy.cache import PolicyCache
from engine.guard.policy.rules import Policies, Policy, Subject, run_subject, step_subjects
from engine.model.jobs.job import Job, JobSpec
from engine.model.kinds.policy import EXECUTION, JOB, Action
from engine.model.pause import Pause, Scope, ScopeKind
from engine.model.pause_document import describe_pause
from engine.model.runs.reason import Reason
from engine.model.workflows.workflow import owner_name, workflow_id

CACHED_JOBS_MAX: Final = 1 << 21


@dataclass(frozen=True, slots=True, kw_only=True)
class Denial(Pause):
    """Fire times that a policy or a suspension denies. The scheduler treats them as paused."""

    reason: str
    code: Reason = Reason.POLICY


def describe_hold(hold: Pause) -> str:
    """Describe the pause or policy denial that stops a job from running at a fire time."""
    return hold.reason if isinstance(hold, Denial) else describe_pause(hold)


class _RunViolation(NamedTuple):
    """A policy rule that a job violates, and the time until which it has an exception."""

    policy: Policy
    reason: str
    excepted_until: Instant


class RunPolicies:
    """Caches which jobs violate the policies that stop runs.

    Args:
        book: provides the compiled policies.
        due: returns the jobs that will fire, soonest first. They are evaluated in advance, a few at
            a time.
        suspensions: returns why jobs are suspended, by id. All their fire times are denied.
        find_job: looks up the workflow of a step.
    """

    def __init__(
        self,
        book: PolicyCache,
        due: Callable[[], Iterable[JobId]] = tuple,
        suspensions: Callable[[], Mapping[str, str]] = dict,
        find_job: Callable[[JobId], Job | None] = lambda _: None,
    ):
        self._find_job = find_job
        self._policy_cache = book
        self._suspensions = suspensions
        self._due = due
        self._waiting: Iterator[JobId] = iter(())
        self._changed_jobs: deque[JobId] = deque()
        self._policies = Policies(())
        self._passed: dict[JobId, JobSpec] = {}
        """Jobs that violate no rule, each with the spec that was evaluated."""
        self._violating: dict[JobId, tuple[JobSpec, list[_RunViolation]]] = {}

    def __bool__(self) -> bool:
        """Return whether any policy or suspension has to be checked before jobs run."""
        policies = self._policy_cache.policies
        if policies is not self._policies:
            # Evaluation, possibly in another thread, reads these in the reverse order. A result
            # from the old policies is therefore never cached for the new ones.
            self._policies, self._violating, self._passed = policies, {}, {}
            self._waiting = iter(self._due() if policies.has_policies_for(EXECUTION) else ())
        return policies.has_policies_for(EXECUTION) or bool(self._suspensions())

    def forget(self) -> None:
        """Discard all cached policy results, which miss edits made under another leader."""
        self._policies = Policies(())

    def note(self, job: JobId) -> None:
        """Queue a new or edited job to be checked against the policies before it is due."""
        self._changed_jobs.append(job)

    def evaluate_ahead(
        self, find: Callable[[JobId], Job | None], has_time: Callable[[], bool] = lambda: True
    ) -> bool:
        """Evaluate policies for upcoming jobs while there is time. Return whether more remain."""
        while has_time():
            job_id = (
                self._changed_jobs.popleft() if self._changed_jobs else next(self._waiting, None)
            )
            if job_id is None:
                return False
            job = find(job_id)
            if job is not None and self._passed.get(job.id) is not job.spec:
                # `denials` raises the same error when the job is due, and the planner reports it.
                with suppress(Exception):
                    self._violations(job)
        return True

    def denials(self, job: Job, first: Instant, last: Instant) -> list[Denial]:
        """Return the policy denials that cover a job's fire times from `first` to `last`.

        Callers must first check that there is any policy, with `if policies`.
        """
        if (suspensions := self._suspensions()) and workflow_id(job.id) in suspensions:
            return [_denial(job, "", suspensions[workflow_id(job.id)], first, None)]
        if self._passed.get(job.id) is job.spec:
            return []
        return _denials(job, self._violations(job), first, last)

    def denial_of_change(self, job: Job, changed: Job, at: Instant) -> str:
        """Return why policies forbid a run to send a modified request, or "" if they allow it."""
        policies = self._policy_cache.policies
        for type_ in (JOB, EXECUTION):
            after, before = (
                self._subject(version)._replace(type=type_) for version in (changed, job)
            )
            if denials := policies.evaluate_change(after, before, at)[0]:
                return f"the policy {denials[0].title} forbids these values: {denials[0].message}"
        return ""

    def inherited_denials(self, job: Job, workflows: Sequence[Job], at: Instant) -> list[Denial]:
        """Return a step's denials by policies that match its workflows but not its own job."""
        names = tuple(workflow.name for workflow in workflows)
        subjects = [
            subject._replace(tags=workflow.spec.tags, workflows=(*subject.workflows, *names))
            for workflow in workflows
            if workflow.spec.tags
            for subject in self._subjects(job)
        ]
        verdicts = [
            verdict
            for verdict in _denying_violations(self._policies, subjects)
            if not verdict.policy.covers(job.namespace, job.spec.tags)
        ]
        return [denial for denial in _denials(job, verdicts, at, at) if denial.holds(at)]

    def _violations(self, job: Job) -> list[_RunViolation]:
        passed, broke, policies = self._passed, self._violating, self._policies
        cached = broke.get(job.id)
        if cached is not None and cached[0] is job.spec:
            return cached[1]
        violations = (
            [] if job.spec.runs_elsewhere else _denying_violations(policies, self._subjects(job))
        )
        if len(passed) >= CACHED_JOBS_MAX:  # most entries belong to deleted jobs
            passed.clear()
        if violations:
            broke[job.id] = job.spec, violations
        else:
            passed[job.id] = job.spec
        return violations

    def _subject(self, job: Job) -> Subject:
        owner = workflow_id(job.id)
        workflow = self._find_job(owner) if owner != job.id else None
        return run_subject(job.spec)._replace(
            workflows=(owner_name(job.id, job.name),),
            parent=run_subject(workflow.spec).document if workflow else None,
        )

    def _subjects(self, job: Job) -> list[Subject]:
        """Return what policies check for a job: the job and, for a workflow, its inline steps."""
        return [self._subject(job), *step_subjects(job.spec, type_=EXECUTION).values()]


def _denying_violations(policies: Policies, subjects: Iterable[Subject]) -> list[_RunViolation]:
    return [
        _RunViolation(policy, f"policy {broken.policy}: {broken.message}", broken.excepted_until)
        for subject in subjects
        for policy, broken in policies.all_violations(subject)
        if policy.spec.action is Action.DENY
    ]


def _denials(
    job: Job, verdicts: Iterable[_RunViolation], first: Instant, last: Instant
) -> list[Denial]:
    return [
        _denial(job, verdict.policy.name, verdict.reason, max(start, verdict.excepted_until), end)
        for verdict in verdicts
        for start, end in (
            [(0, None)]
            if verdict.policy.times.is_always
            else verdict.policy.times.spans(first, last)
        )
        if end is None or end > verdict.excepted_until
    ]


def _denial(job: Job, policy: str, reason: str, start: Instant, end: Instant | None) -> Denial:
    return Denial(
        id=policy,
        scope=Scope(ScopeKind.JOB, job.id),
        from_us=start,
        until_us=end,
        note="",
        by="",
        reason=reason,
        code=Reason.POLICY if policy else Reason.SUSPENDED,
    )
