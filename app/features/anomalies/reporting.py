"""Decides which detected anomalies are recorded, from users' feedback and the jobs' settings."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from zoneinfo import ZoneInfo

from analytics.anomaly_groups import by_job, with_groups
from analytics.feedback import apply_feedback, is_same_episode
from engine.model.finding import Finding, FindingState
from engine.model.jobs.job import Sensitivity
from engine.model.workflows.workflow import is_step, workflow_id
from engine.state.view import View

SEVERAL_JOBS_UNIT = "jobs"
"""The unit of an anomaly that several jobs share."""


def is_orphaned(finding: Finding, view: View) -> bool:
    """Return whether an anomaly belongs to a workflow step that no longer exists.

    Deleting a job deletes its own anomalies, but not those of its steps.
    """
    return is_step(finding.job_id) and view.job(finding.job_id) is None


def resolve_orphaned(view: View) -> list[Finding]:
    """Return the open anomalies of deleted steps as resolved, so that they expire."""
    return [
        replace(finding, state=FindingState.RESOLVED, by="analyst", note="the step was deleted")
        for finding in view.findings()
        if finding.state is not FindingState.RESOLVED and is_orphaned(finding, view)
    ]


def assign_groups(
    reports: Sequence[Finding], view: View, job_counts: Mapping[str, int]
) -> list[Finding]:
    """Return the anomalies to record with their groups."""
    return with_groups(
        reports,
        view.findings(),
        lambda finding: (view.job(finding.job_id) or finding).namespace,
        job_counts,
    )


def select_reported(detected: Sequence[Finding], view: View) -> list[Finding]:
    """Return the anomalies to record, whether they were found in live or in imported runs."""
    stored = by_job(view.findings() if detected else ())
    selected = []
    for finding in detected:
        job, of_job = view.job(finding.job_id), stored[finding.job_id]
        reported = apply_feedback(finding, of_job, ZoneInfo(job.spec.timezone if job else "UTC"))
        if reported is None:
            continue
        if job is not None and is_step(job.id):
            # The state machine knows only the workflow, so it needs the name of the step's job.
            reported = replace(reported, job_name=job.name, namespace=job.namespace)
            job = view.job(workflow_id(job.id))
        is_off = job is not None and job.spec.anomaly_sensitivity is Sensitivity.OFF
        # Anomalies from before detection was turned off are still updated, so that they end.
        if (
            not is_off
            or reported.unit == SEVERAL_JOBS_UNIT
            or any(is_same_episode(earlier, reported) for earlier in of_job)
        ):
            selected.append(reported)
    return selected
