"""Runs the tests in a policy. Each is a document and whether the policy should deny it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

from msgspec import structs

from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant
from engine.guard.policy.rules import Policies, Subject, Violation, job_subject, step_subjects
from engine.model.jobs.document import parse_job
from engine.model.jobs.job import Document
from engine.model.jobs.short_form import expanded
from engine.model.jobs.written_fields import ALWAYS_SHOWN_FIELDS, explicit_field_markers
from engine.model.kinds.policy import Action, PolicySpec, PolicyTest, instant_of

_URL: Final = "http://example.org/"
_JOB_DEFAULTS: Final = {"name": "sample", "schedule": "@daily"}
"""Defaults for the required job fields that a policy test may omit."""


def violations(name: str, spec: PolicySpec, test: PolicyTest) -> list[Violation]:
    """Return the violations of a policy by one of its test documents.

    If the test omits the namespace, tags or time, the policy is assumed to apply.

    Raises:
        InvalidDocument: the test document is not a valid job.
    """
    document = test.document
    subject, *steps = (
        _sample_job_subjects(document)
        if spec.applies_to_jobs
        else [_resource_subject(spec.type, document)]
    )
    overrides: Document = {"action": Action.DENY, "enabled": True, "type": subject.type}
    overrides |= {"stops_runs": False}
    if "namespace" not in document:
        overrides["namespaces"] = ()
    if "tags" not in document:
        overrides["tags"] = ()
    test_time_us: Instant = 0
    if test.at:
        test_time_us = instant_of(test.at)
    else:
        overrides |= {"hours": "", "days": ()}
    policies = Policies([(name, spec.model_copy(update=overrides))])
    denials = policies.evaluate(subject, test_time_us)[0]
    about_requests = {
        rule.name
        for policy in policies.applicable_policies(subject)
        for rule in policy.rules
        if rule.workflow_holds
    }
    for step in steps:
        of_step = policies.evaluate(step, test_time_us)[0]
        denials += [denial for denial in of_step if denial.rule in about_requests]
    return denials


def failed_policy_tests(name: str, spec: PolicySpec) -> list[Problem]:
    """Return a problem for each test of a policy that does not have its expected result."""
    problems = []
    for index, test in enumerate(spec.tests):
        path = f"tests.{index}"
        try:
            broken = violations(name, spec, test)
        except InvalidDocument as error:
            problems += [
                replace(problem, field=f"{path}.document.{problem.field}")
                for problem in error.problems
            ]
            continue
        if bool(broken) is test.denied:
            continue
        reason = "is not denied" if test.denied else f"is denied: {broken[0].message}"
        problems.append(Problem(path, reason, "fix the rule or the test"))
    return problems


def _resource_subject(kind: str, document: Mapping[str, Any]) -> Subject:
    namespace = str(document.get("namespace", ""))
    return Subject(kind, namespace, str(document.get("name", "")), lambda: document)


def _sample_job_subjects(document: Mapping[str, Any]) -> list[Subject]:
    """Return the subjects for a test's job, which may be incomplete, and for its steps."""
    document = expanded(document)
    complete = {
        **_JOB_DEFAULTS,
        **{name: value for name, value in document.items() if name != "kind"},
    }
    webhook = document.get("webhook") or {}
    lacks_url = "dispatch" not in document and isinstance(webhook, Mapping) and "url" not in webhook
    if lacks_url:
        complete["webhook"] = {"url": _URL, **webhook}
    spec, enabled = parse_job(complete)
    subject = job_subject(
        structs.replace(spec, written=explicit_field_markers(document, spec)), enabled
    )
    visible = {
        name: value
        for name, value in subject.document().items()
        if name in document or name not in ALWAYS_SHOWN_FIELDS
    }
    if lacks_url:
        del visible["webhook"]["url"]
        if not visible["webhook"]:
            del visible["webhook"]
    return [subject._replace(document=lambda: visible), *step_subjects(spec, enabled).values()]
