"""Compliance checks of stored records: audit log, run history, backups, attestations."""

from __future__ import annotations

from datetime import timedelta
from typing import Final

from app.features.audit.wiring import audit_verifier
from app.features.backups.metrics import backup_error
from app.features.compliance.checks import check
from app.features.compliance.findings import Findings
from app.node.services import Services
from engine.core.clock import DAY_US, rfc3339, to_datetime
from engine.history.readable import fetch_all
from engine.history.retention.expiry import bind_condition
from engine.history.retention.policy import GRACE_US, Retention
from engine.model.kinds.attestation import AttestationSpec, Deed
from engine.model.resource import BACKUP

_ACTIVITIES: Final = {
    Deed.ACCESS_REVIEW: "access review",
    Deed.RESTORE: "restore test",
    Deed.INCIDENT_DRILL: "incident drill",
    Deed.RISK_ASSESSMENT: "risk assessment",
}


@check("Run chronosctl access audit verify to see which records differ.")
def audit_proven(services: Services, findings: Findings) -> None:
    """Check that the audit log matches its signatures."""
    status = services.context.get(audit_verifier).status()
    record = {True: findings.passed, False: findings.failed, None: findings.unknown}
    record[status.verified]("Audit log", status.reason.rstrip("."))


@check("Increase history.retention.keep and its rules, or remove them to keep all runs.")
def history_kept(services: Services, findings: Findings, days: int) -> None:
    """Check that run history is retained for at least `days` days."""
    policy = services.context.history.retention
    shortest = min((limit for limit in _limits(policy) if limit is not None), default=None)
    if shortest is None:
        findings.passed("This node keeps runs indefinitely")
    elif shortest >= days:
        findings.passed(f"This node keeps runs for at least {shortest} days ({days} required)")
    elif policy.archive:
        findings.manual(
            f"This node archives some runs after {shortest} days ({days} required), and Chronos "
            "cannot see how long the archive is kept"
        )
    else:
        findings.failed(f"This node deletes some runs after {shortest} days ({days} required)")
    for namespace in services.view.history_quotas():
        findings.unknown("A history quota can remove runs earlier in these namespaces", namespace)


@check("Set history.retention.keep and history.retention.incidents, and remove keep: forever.")
def history_ends(services: Services, findings: Findings) -> None:
    """Check that runs and incidents have a retention period and expired runs are deleted."""
    policy = services.context.history.retention
    limits = _limits(policy)
    if None in limits:
        findings.failed("This node keeps some or all runs indefinitely")
    if policy.incident_days is None:
        findings.failed("This node keeps incidents indefinitely")
    if policy.archive:
        findings.manual("Chronos cannot see whether archived runs are ever deleted")
    if expired := _count_expired(services, policy):
        if holds := [hold.name for hold in services.view.resources("hold")]:
            findings.manual("Expired runs remain, possibly because of these legal holds", *holds)
        else:
            findings.failed(f"Runs that have expired but have not been deleted: {expired:,}")
    longest = max(filter(None, limits), default=0)
    findings.passed(
        f"This node keeps runs for at most {longest} days and incidents for "
        f"{policy.incident_days} days, and has no expired runs"
    )


@check("See chronosctl cluster backup status. Without online backups, restore one and attest it.")
def restore_tested(services: Services, findings: Findings, days: int) -> None:
    """Check that backups work and have been restored within the last `days` days."""
    view, now = services.view, services.clock.now_us()
    backups = [backup for backup in view.resources(BACKUP) if view.is_active(backup)]
    if not backups:
        attested(services, findings, Deed.RESTORE, days)
    for backup in backups:
        checked_us = view.backup_progress(backup.name).checked_us
        if backup_error(view, backup, now, services.node.uptime_s()):
            findings.failed("Backups that are failing", backup.name)
        elif not checked_us:
            findings.unknown("Backups that have not been restored yet", backup.name)
        elif now - checked_us > days * DAY_US:
            findings.failed(f"Backups that were not restored within {days} days", backup.name)
        else:
            findings.passed(f"Chronos restored backup {backup.name} at {rfc3339(checked_us)}")


@check("Carry out the activity, then attest it on the Compliance page.")
def attested(services: Services, findings: Findings, deed: str, days: int) -> None:
    """Check that a user attested an activity within the last `days` days.

    Chronos cannot verify an attestation, so the best outcome is that manual evidence is needed.
    """
    activity, today = _ACTIVITIES[Deed(deed)], to_datetime(services.clock.now_us()).date()
    attestations = [
        (spec.done_on, resource.updated_by, spec.evidence)
        for resource in services.view.resources("attestation")
        if (spec := AttestationSpec.model_validate(resource.body)).deed == deed
        # Ignore attestations made before the activity. The extra day allows for time zones.
        and spec.done_on <= to_datetime(resource.updated_us + DAY_US).date()
    ]
    if not attestations:
        findings.failed(f"No {activity} has been attested")
        return
    done_on, author, evidence = max(attestations)
    if today - done_on > timedelta(days=days):
        findings.failed(f"The last {activity} was on {done_on}, more than {days} days ago")
    else:
        findings.manual(
            f"{author} attested the {activity} of {done_on}, which Chronos cannot verify",
            evidence.rstrip("."),
        )


def _limits(policy: Retention) -> list[int | None]:
    return [policy.days, *(rule.days for rule in policy.rules)]


def _count_expired(services: Services, policy: Retention) -> int:
    """Return the number of runs that retention should have deleted by now."""
    expired = bind_condition(*policy.expiry_condition(services.clock.now_us() - GRACE_US))
    query = f"SELECT count(*) FROM executions WHERE {expired.sql}"  # noqa: S608  # no user input
    return int(fetch_all(services.history, query, expired.values)[0][0])
