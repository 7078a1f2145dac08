"""Commands and events of anomalies: their detection, and users' responses to them."""

from __future__ import annotations

from collections.abc import Iterable

from engine.core.ids import Instant
from engine.guard.need import Need, StateLookup, needs_on_job
from engine.model.finding import Feedback, Finding, FindingState, Recurrence
from engine.model.jobs.job import Document, Job
from engine.state.event_documents import EventContext, job_identity
from engine.state.messages import Command, Event


class RecordFindings(Command, frozen=True, kw_only=True):
    """Record the new and updated anomalies that the leader detected in the runs of jobs."""

    IS_AUTOMATIC = True

    findings: tuple[Finding, ...]


class ChangeFinding(Command, frozen=True, kw_only=True):
    """Change the state of an anomaly on a user's request, with an optional note."""

    ABOUT = "id"

    id: str
    state: FindingState
    note: str = ""

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Require `finding:update` in the namespace of the anomaly's job."""
        return _needs_to_update(self.id, known)


class GiveFeedback(Command, frozen=True, kw_only=True):
    """Resolve an anomaly as a false positive or as expected, which affects later detection."""

    ABOUT = "id"
    LEVEL = 4

    id: str
    feedback: Feedback
    repeats: Recurrence | None = None
    note: str = ""

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Require `finding:update` in the namespace of the anomaly's job."""
        return _needs_to_update(self.id, known)


def _needs_to_update(finding_id: str, known: StateLookup) -> list[Need]:
    finding = known.finding(finding_id)
    if finding is None:
        return []
    if job := known.job(finding.job_id):
        return needs_on_job("finding:update", job)
    return [Need("finding:update", finding.namespace)]


class FindingChanged(Event, frozen=True, kw_only=True):
    """An anomaly was detected, gained evidence or changed state.

    `job` is None for a job that only exists in imported history.
    """

    KINDS = ("finding",)

    finding: Finding
    job: Job | None

    def to_document(self, reading: EventContext) -> Document:
        finding = self.finding
        judgement = ", ".join(filter(None, (finding.state, finding.feedback, finding.repeats)))
        description = f"{judgement}: {finding.evidence}"
        job_fields = {
            "job_id": finding.job_id,
            "job_name": finding.job_name,
            "namespace": finding.namespace,
        }
        run = {"execution_id": finding.execution_id}
        return (
            reading.with_actor("finding", description)
            | (job_identity(self.job) if self.job else job_fields)
            | run
        )


class FindingsForgotten(Event, frozen=True, kw_only=True):
    """Resolved anomalies whose last run was before `before_us` were removed from the state."""

    before_us: Instant


class FindingsDeleted(Event, frozen=True, kw_only=True):
    """Anomalies were removed from the state, because their runs were deleted."""

    ids: tuple[str, ...]
