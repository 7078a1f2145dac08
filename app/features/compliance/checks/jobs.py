"""Compliance checks of job definitions: embedded credentials and policy coverage."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache

from app.features.compliance.checks import check
from app.features.compliance.findings import Findings
from app.features.compliance.inventory import full_name, job_versions, jobs_and_steps
from app.node.services import Services
from engine.core.ids import Instant
from engine.guard.policy.analysis import always_holds
from engine.guard.policy.cache import PolicyCache
from engine.guard.policy.rules import Policies, Policy, Subject, job_subject, step_subjects
from engine.model.credentials.literal_secrets import job_literal_secrets
from engine.model.jobs.hidden_commands import command_passwords
from engine.model.jobs.job import COMMAND_PROTOCOLS
from engine.model.kinds.policy import Action


@check(
    "Run chronosctl config secret move. In workflows and in the options of other protocols, "
    "replace the value with ${secret:NAME}."
)
def secrets_apart(services: Services, findings: Findings) -> None:
    """Check that no job, workflow or step contains a credential."""
    if not services.view.jobs():
        findings.unknown("There are no jobs to check")
    for job in jobs_and_steps(services.view):
        with findings.checking(name := full_name(job)):
            if job_literal_secrets(job.spec) or command_passwords(job.spec):
                findings.failed("Jobs and steps that contain a credential", name)
            elif job.spec.protocol in COMMAND_PROTOCOLS:
                findings.manual("Chronos recognizes only the usual credentials in commands", name)
            else:
                findings.passed("No credential was found in these jobs and steps", name)


@check(
    "Install a policy that covers these jobs (chronosctl access policy install), and correct "
    "the jobs that violate one."
)
def policies_hold(services: Services, findings: Findings) -> None:
    """Check that a deny policy covers every job and step, and that no violator can run."""
    view, now = services.view, services.clock.now_us()
    policies = PolicyCache(view.resources, lambda: 0).policies
    can_deny = cache(_can_deny)
    if not view.jobs():
        findings.unknown("There are no jobs to check against policies")
    for job in job_versions(view):
        with findings.checking(full_name(job)):
            steps = step_subjects(job.spec, job.enabled).values()
            for subject in (job_subject(job.spec, job.enabled), *steps):
                _check_subject(findings, policies, can_deny, subject, now)


def _check_subject(
    findings: Findings,
    policies: Policies,
    can_deny: Callable[[Policy], bool],
    subject: Subject,
    now: Instant,
) -> None:
    name = f"{subject.namespace}/{subject.name}"
    if not any(map(can_deny, policies.applicable_policies(subject))):
        findings.failed("Jobs and steps that no policy with action deny covers at all times", name)
        return
    findings.passed("Policies are enforced for these jobs and steps", name)
    for policy, violation in policies.all_violations(subject):
        if not can_deny(policy):
            continue
        if violation.excepted_until > now:
            findings.manual("Exceptions to policies that need a justification", name)
        elif not policy.spec.stops_runs:
            findings.failed("Jobs and steps that violate a policy and can still run", name)


def _can_deny(policy: Policy) -> bool:
    """Return whether a policy is active at all times and can refuse at least some changes."""
    conditions = (rule.condition for rule in policy.spec.rules)
    return (
        policy.spec.action is Action.DENY
        and policy.times.is_always
        and any(condition is None or not always_holds(condition) for condition in conditions)
    )
