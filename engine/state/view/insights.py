"""Queries on anomalies, incidents, trained models and saved queries."""

from __future__ import annotations

from engine.core.ids import Instant, JobId
from engine.model.finding import Finding
from engine.model.incident import Incident
from engine.model.jobs.job import Job
from engine.model.model_card import ModelCard
from engine.state.migrations.compatibility import CHANGES
from engine.state.view.position import BaseView


class InsightView(BaseView):
    def findings(self) -> list[Finding]:
        """Return all stored anomalies, in the order in which they were first reported."""
        with self._lock:
            return list(self._state.findings.values())

    def finding(self, finding_id: str) -> Finding | None:
        """Return the anomaly with this id, or None if it is no longer stored."""
        return self._state.findings.get(finding_id)

    def models(self) -> list[tuple[ModelCard, ...]]:
        """Return each model's versions, newest first.

        Models are ordered by their first training.
        """
        with self._lock:
            return [tuple(versions) for versions in self._state.models.values()]

    def model(self, kind: str, job_id: JobId = "") -> ModelCard | None:
        """Return the latest ML model card of a kind, for one job or for the whole cluster."""
        with self._lock:
            versions = self._state.models.get(f"{job_id}/{kind}")
            return versions[0] if versions else None

    def trainings(self) -> dict[JobId, Instant]:
        """Return when each pending model training was requested, by job id; "" means all jobs."""
        with self._lock:
            return dict(self._state.trainings)

    def jobs_changed_by_upgrade(self) -> list[tuple[Job, list[str]]]:
        """Return the unedited jobs whose behavior a migration has changed, with the changes."""
        with self._lock:
            return [
                (job, [CHANGES[behavior] for behavior in notice.behaviors])
                for key, notice in self._state.upgrade_notices.items()
                if (job := self._state.jobs.get(key)) and job.is_unedited_since(notice.version)
            ]

    def incidents(self) -> list[Incident]:
        """Return all stored incidents, in the order in which they were opened."""
        if not self._state.incidents:
            return []
        with self._lock:
            return list(self._state.incidents.values())

    def incident(self, identity: str) -> Incident | None:
        """Return the incident with this id, or None if it is no longer stored."""
        return self._state.incidents.get(identity)

    @property
    def alerted_index(self) -> int:
        """The log index up to which alerts are recorded in incidents; 0 if unknown."""
        return self._state.alerted_index
