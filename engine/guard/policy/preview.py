"""Previews the effect of a policy on existing resources before the policy is saved."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple

from engine.core.clock import rfc3339
from engine.core.ids import Instant
from engine.guard.policy.analysis import rule_warnings, unknown_fields
from engine.guard.policy.rules import Policies, Subject, Violation
from engine.model.jobs.job import Document
from engine.model.kinds.exception import ExceptionSpec
from engine.model.kinds.policy import Action, PolicySpec

EXAMPLES_MAX: Final = 20
_VERBS: Final = {Action.DENY: "denies", Action.ALLOW: "would find"}


class ViolatingSubject(NamedTuple):
    """An existing resource and its violations of a policy."""

    subject: Subject
    violations: list[Violation]


def preview(
    name: str,
    spec: PolicySpec,
    subjects: Iterable[Subject],
    exceptions: Iterable[tuple[str, ExceptionSpec]],
    now_us: Instant,
    urls: Mapping[str, str] | None = None,
) -> Document:
    """Return how many existing resources violate a policy, with examples and rule warnings.

    The policy's hours and days are ignored, so the result shows its effect while it is in force.
    """
    overrides = {
        "action": Action.DENY,
        "enabled": True,
        "stops_runs": False,
        "hours": "",
        "days": (),
    }
    policies = Policies([(name, spec.model_copy(update=overrides))], exceptions, urls)
    total = excepted = 0
    first: list[ViolatingSubject] = []
    denied = 0
    by_rule: Counter[str] = Counter()
    for subject in subjects:
        total += 1
        violations = [
            violation for _, violation in policies.all_violations(subject._replace(type=spec.type))
        ]
        enforced = [violation for violation in violations if violation.excepted_until <= now_us]
        excepted += bool(violations) and not enforced
        if enforced:
            denied += 1
            by_rule.update(violation.rule for violation in enforced)
        if violations and len(first) < EXAMPLES_MAX:
            first.append(ViolatingSubject(subject, violations))
    return {
        "policy": name,
        "type": spec.type,
        "summary": _summary(spec, denied, total, excepted),
        "total": total,
        "denied": denied,
        "excepted": excepted,
        "rules": [{"rule": rule, "denied": count} for rule, count in by_rule.most_common()],
        "first": [_example_document(example, now_us) for example in first],
        "advice": [warning.to_document() for warning in rule_warnings(spec)],
        "unknown_fields": unknown_fields(spec),
    }


def _summary(spec: PolicySpec, denied: int, total: int, excepted: int) -> str:
    """Summarize a policy preview in one sentence.

    >>> from engine.model.kinds.policy import PolicyRule
    >>> _summary(PolicySpec(rules=(PolicyRule(),), action="warn"), 14, 3102, 2)
    'warns of 14 of 3,102 jobs, and 2 more are excepted'
    """
    noun = "job" if spec.applies_to_jobs else spec.type
    plural = noun if total == 1 else f"{noun}s"
    verb = _VERBS.get(spec.action, "warns of")
    text = f"{verb} {denied:,} of {total:,} {plural}"
    if excepted:
        text += f", and {excepted:,} more {'is' if excepted == 1 else 'are'} excepted"
    if not denied or spec.action is not Action.DENY:
        return text
    if spec.applies_to_runs:
        return f"{text}; their runs are skipped while it is in force"
    if spec.applies_to_jobs:
        return f"{text}; they keep running, but an edit must fix the violation"
    return f"{text}; they remain, but an edit must fix the violation"


def _example_document(example: ViolatingSubject, now_us: Instant) -> Document:
    subject = example.subject
    return {
        "name": f"{subject.namespace}/{subject.name}" if subject.namespace else subject.name,
        "excepted_until": rfc3339(
            min(violation.excepted_until for violation in example.violations) or None
        )
        if all(violation.excepted_until > now_us for violation in example.violations)
        else None,
        "violations": [violation.to_document() for violation in example.violations],
    }
