"""Evaluates all policies against a document and reports the violations."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from fnmatch import fnmatchcase
from functools import cache, partial
from typing import Any, Final, NamedTuple

from engine.core.ids import Instant
from engine.guard.policy.conditions import (
    ConditionPredicate,
    FieldIndex,
    compile_condition,
    value_at,
)
from engine.guard.policy.requests import (
    as_equivalent_job,
    is_about_requests,
    with_address,
    workflow_part,
)
from engine.guard.policy.times import PolicySchedule
from engine.model.credentials.literal_secrets import job_literal_secrets
from engine.model.expressions.pattern import PatternInputTooLong
from engine.model.jobs.job import Document, JobSpec
from engine.model.jobs.tags import has_tag, split_tag
from engine.model.jobs.written_fields import as_written
from engine.model.kinds.exception import ExceptionSpec
from engine.model.kinds.policy import EXECUTION, JOB, Action, PolicySpec, instant_of
from engine.model.workflows.workflow import step_spec

_GLOB_CHARACTERS: Final = frozenset("*?[")
RULE_CACHE_SIZE: Final = 1_000
VALUE_LENGTH_MAX: Final = 500


class Subject(NamedTuple):
    """A resource that policies check; `document` returns it as the user wrote it.

    `workflows` are the names of the workflows that the subject is a step of. `connection` is the
    one that a job uses, as `namespace/name`. `parent` returns the document of an inline step's
    workflow.
    """

    type: str
    namespace: str
    name: str
    document: Callable[[], Mapping[str, Any]]
    tags: Mapping[str, str] = {}
    workflows: tuple[str, ...] = ()
    connection: str = ""
    parent: Callable[[], Mapping[str, Any]] | None = None


def job_subject(spec: JobSpec, enabled: bool) -> Subject:
    """Return a job as the subject of a policy check at the time it is saved."""
    document = partial(_checked_document, spec, enabled)
    return Subject(JOB, spec.namespace, spec.name, document, spec.tags, (), spec.connection)


def _checked_document(spec: JobSpec, enabled: bool) -> Document:
    """Return a job as it was written, and the fields with a literal secret if it has any."""
    fields = job_literal_secrets(spec)
    return as_written(spec, enabled) | ({"literal_secrets": fields} if fields else {})


def run_subject(spec: JobSpec) -> Subject:
    """Return a job as the subject of a policy check before it runs."""
    return job_subject(spec, True)._replace(type=EXECUTION)


def step_subjects(spec: JobSpec, enabled: bool = True, type_: str = JOB) -> dict[str, Subject]:
    """Return a workflow's steps by node id, as subjects that policies check like jobs."""
    if not spec.steps:
        return {}
    parent = cache(partial(_checked_document, spec, enabled))
    return {
        node: job_subject(step, enabled)._replace(type=type_, workflows=(spec.name,), parent=parent)
        for node in spec.steps
        if (step := step_spec(spec, node))
    }


class Violation(NamedTuple):
    """A violated policy rule. `value` is the value of the rule's first field."""

    policy: str
    title: str
    rule: str
    message: str
    severity: str
    field: str
    value: Any
    excepted_until: Instant = 0

    @property
    def key(self) -> tuple[str, str, str]:
        """The identity of the violation: its policy, rule and message, but not the value."""
        return self.policy, self.rule, self.message

    def to_document(self) -> Document:
        """Return the violation as it appears in API responses."""
        return {
            "policy_id": self.policy,
            "policy_name": self.title,
            "rule_name": self.rule,
            "message": self.message,
            "severity": self.severity,
            "field": self.field,
            "actual_value": _truncated(self.value),
        }


def _truncated(value: Any) -> Any:
    """Return a value for display, truncating long ones such as a body or a script."""
    text = str(value)
    return value if len(text) <= VALUE_LENGTH_MAX else f"{text[:VALUE_LENGTH_MAX]}…"


class _Rule(NamedTuple):
    name: str
    message: str
    holds: ConditionPredicate
    field: str
    position: int
    workflow_holds: ConditionPredicate | None
    """For a rule about requests, the part that applies to a workflow. Its steps get all of it."""


class Policy:
    """A compiled policy.

    Args:
        name: the policy's id.
        fields: the index of the document fields that conditions refer to.
    """

    def __init__(self, name: str, spec: PolicySpec, fields: FieldIndex):
        self.name = name
        self.spec = spec
        self.title = spec.name or name
        self.times = PolicySchedule(spec)
        self._tags = tuple(map(split_tag, spec.tags))
        self._namespaces = frozenset(
            namespace for namespace in spec.namespaces if _GLOB_CHARACTERS.isdisjoint(namespace)
        )
        self._patterns = tuple(
            namespace for namespace in spec.namespaces if namespace not in self._namespaces
        )
        self.rules = []
        for number, rule in enumerate(spec.rules, 1):
            field = _shown_field(list(rule.condition.fields()) if rule.condition else [])
            name = rule.title or f"rule {number}"
            message = rule.message or rule.description or f"{name} does not hold"
            holds = compile_condition(rule.condition, fields)
            index = fields.register_path(field) if field else -1
            workflow_holds = None
            if rule.condition and is_about_requests(rule.condition):
                workflow_holds = compile_condition(workflow_part(rule.condition), fields)
            self.rules.append(_Rule(name, message, holds, field, index, workflow_holds))

    def covers(self, namespace: str, tags: Mapping[str, str]) -> bool:
        """Return whether the policy applies to a resource with this namespace and these tags."""
        is_there = (
            not self.spec.namespaces
            or namespace in self._namespaces
            or any(fnmatchcase(namespace, pattern) for pattern in self._patterns)
        )
        if not is_there or not self._tags:
            return is_there
        return any(has_tag(tags, tag) for tag in self._tags)


def _shown_field(paths: list[str]) -> str:
    """Return the field to name in a policy violation: the first with no subfield in `paths`.

    >>> _shown_field(["webhook", "webhook.url", "timeout"]), _shown_field([])
    ('webhook.url', '')
    """
    leaves = (
        path for path in paths if not any(candidate.startswith(f"{path}.") for candidate in paths)
    )
    return next(leaves, "")


_Test = tuple[ConditionPredicate, Policy, _Rule]


def _holds(holds: ConditionPredicate, values: Sequence[Any]) -> bool:
    try:
        return holds(values)
    except PatternInputTooLong:  # count it as violated, so that a long text cannot bypass a pattern
        return False


class _PolicyException(NamedTuple):
    spec: ExceptionSpec
    namespace: str
    until_us: Instant

    def covers(self, policy: str, rule: str, subject: Subject) -> bool:
        spec, names = self.spec, (subject.name, *subject.workflows)
        return (
            spec.policy == policy
            and spec.rule in ("", rule)
            and self.namespace == subject.namespace
            and any(fnmatchcase(name, pattern) for name in names for pattern in spec.about)
        )


class Policies:
    """All enabled policies, compiled. It is rebuilt whenever a policy changes.

    Args:
        policies: the policies with their ids.
        exceptions: the exceptions to all policies, with their namespaces.
        urls: the URL of each connection, by `namespace/name`.
    """

    def __init__(
        self,
        policies: Iterable[tuple[str, PolicySpec]],
        exceptions: Iterable[tuple[str, ExceptionSpec]] = (),
        urls: Mapping[str, str] | None = None,
    ):
        self._urls = urls or {}
        self._fields: dict[str, FieldIndex] = {}
        self._by_type: dict[str, list[Policy]] = {}
        for name, spec in policies:
            if not spec.enabled or spec.action is Action.ALLOW:
                continue
            for kind in {spec.type, EXECUTION} if spec.applies_to_runs else {spec.type}:
                policy = Policy(name, spec, self._fields.setdefault(kind, FieldIndex()))
                self._by_type.setdefault(kind, []).append(policy)
        self._exceptions = [
            _PolicyException(spec, namespace, instant_of(spec.until))
            for namespace, spec in exceptions
            if spec.approved_by
        ]
        self._tests: dict[tuple[object, ...], list[_Test]] = {}
        """Cache of the applicable rules, by subject type, namespace and tags."""

    def has_policies_for(self, kind: str) -> bool:
        """Return whether any policy applies to a kind of resource."""
        return kind in self._by_type

    def applicable_policies(self, subject: Subject) -> list[Policy]:
        """Return the policies that apply to a resource by its type, namespace and tags."""
        policies = self._by_type.get(subject.type, ())
        return [policy for policy in policies if policy.covers(subject.namespace, subject.tags)]

    def evaluate(self, subject: Subject, at: Instant) -> tuple[list[Violation], list[Violation]]:
        """Return the denials and the warnings that policies give a document at a given time."""
        denials: list[Violation] = []
        warnings: list[Violation] = []
        for policy, violation in self.all_violations(subject):
            if violation.excepted_until <= at and policy.times.holds(at):
                denies = policy.spec.action is Action.DENY
                (denials if denies else warnings).append(violation)
        return denials, warnings

    def evaluate_change(
        self, after: Subject, before: Subject | None, at: Instant
    ) -> tuple[list[Violation], list[Violation]]:
        """Return the policy denials and warnings for an edit, except those `before` already had."""
        denials, warnings = self.evaluate(after, at)
        if before is None or not (denials or warnings):
            return denials, warnings
        existing = {
            violation.key for violations in self.evaluate(before, at) for violation in violations
        }
        return (
            [violation for violation in denials if violation.key not in existing],
            [violation for violation in warnings if violation.key not in existing],
        )

    def all_violations(self, subject: Subject) -> list[tuple[Policy, Violation]]:
        """Return all policy violations of a document, ignoring active hours and exceptions."""
        tests = self._applicable_rules(subject)
        if not tests:
            return []
        document = with_address(subject.document(), self._urls.get(subject.connection, ""))
        if value_at(document, "dispatch.workflow"):
            tests = [(rule.workflow_holds or holds, policy, rule) for holds, policy, rule in tests]
        if subject.parent is None:
            return self._violations(subject, document, tests)
        job = as_equivalent_job(document, subject.parent())
        of_requests = [
            (holds, policy, rule) for holds, policy, rule in tests if rule.workflow_holds
        ]
        others = [(holds, policy, rule) for holds, policy, rule in tests if not rule.workflow_holds]
        return self._violations(subject, job, of_requests) + self._violations(
            subject, document, others
        )

    def _violations(
        self, subject: Subject, document: Mapping[str, Any], tests: Sequence[_Test]
    ) -> list[tuple[Policy, Violation]]:
        values = self._fields[subject.type].values_for(document)
        try:
            violated = [(policy, rule) for holds, policy, rule in tests if not holds(values)]
        except PatternInputTooLong:
            violated = [
                (policy, rule) for holds, policy, rule in tests if not _holds(holds, values)
            ]
        return [
            (
                policy,
                Violation(
                    policy=policy.name,
                    title=policy.title,
                    rule=rule.name,
                    message=rule.message,
                    severity=policy.spec.severity,
                    field=rule.field,
                    value=values[rule.position] if rule.field else None,
                    excepted_until=self._excepted_until(policy.name, rule.name, subject),
                ),
            )
            for policy, rule in violated
        ]

    def _applicable_rules(self, subject: Subject) -> list[_Test]:
        """Return the policy rules that apply to a resource that is being checked."""
        key = subject.type, subject.namespace, frozenset(subject.tags.items())
        cached = self._tests.get(key)
        if cached is None:
            if len(self._tests) >= RULE_CACHE_SIZE:
                self._tests.clear()
            cached = self._tests[key] = [
                (rule.holds, policy, rule)
                for policy in self.applicable_policies(subject)
                for rule in policy.rules
            ]
        return cached

    def _excepted_until(self, policy: str, rule: str, subject: Subject) -> Instant:
        ends = [
            exception.until_us
            for exception in self._exceptions
            if exception.covers(policy, rule, subject)
        ]
        return max(ends, default=0)
