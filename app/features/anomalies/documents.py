"""Formats anomalies and their groups for the API."""

from __future__ import annotations

from collections.abc import Sequence
from typing import cast

from analytics.anomaly_detection import describe_detector
from analytics.anomaly_groups import combined
from analytics.feedback import anomaly_type, harm
from app.features.anomalies.schemas import Finding as FindingShape
from app.features.anomalies.schemas import (
    Signal,
)
from app.node.services import Services
from engine.core.clock import rfc3339
from engine.model.finding import Finding
from engine.model.jobs.job import Job


def finding_document(finding: Finding, job: Job | None) -> FindingShape:
    """Return an anomaly's API representation."""
    title, explanation = describe_detector(finding.detector, finding.metric)
    return {
        "id": finding.id,
        "job_id": finding.job_id,
        "job_name": job.name if job else finding.job_name,
        "namespace": job.namespace if job else finding.namespace,
        "imported": job is None,
        "timezone": job.spec.timezone if job else "",
        "detector": finding.detector,
        "title": title,
        "explanation": explanation,
        "type": anomaly_type(finding),
        "metric": finding.metric,
        "harm": harm(finding),
        "signal": cast("Signal", finding.signal),
        "state": finding.state.value,
        "first_at": rfc3339(finding.first_us),
        "last_at": rfc3339(finding.last_us),
        "runs": finding.runs,
        "score": finding.score,
        "value": finding.value,
        "low": finding.low,
        "high": finding.high,
        "unit": finding.unit,
        "execution_id": finding.execution_id,
        "evidence": finding.evidence,
        "by": finding.by,
        "note": finding.note,
        "feedback": finding.feedback.value if finding.feedback else None,
        "repeats": finding.repeats.value if finding.repeats else None,
        "group_id": finding.group,
        "members": [],
    }


def group_document(services: Services, members: Sequence[Finding]) -> FindingShape:
    """Return the API representation of a group, or of a single anomaly."""
    finding = combined(members)
    document = finding_document(finding, services.view.job(finding.job_id))
    document["members"] = [
        {
            "id": member.id,
            "job_id": member.job_id,
            "job_name": job.name if (job := services.view.job(member.job_id)) else member.job_name,
            "state": member.state.value,
            "evidence": member.evidence,
        }
        for member in members
        if len(members) > 1
    ]
    return document
