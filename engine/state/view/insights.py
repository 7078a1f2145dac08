"""Queries on anomalies, incidents, trained models and saved queries."""

from __future__ import annotations

from engine.core.ids import Instant, JobId
from engine.model.finding import Finding
from engine.model.incident import Incident
from engine.model.model_card import ModelCard
from engine.model.saved_query import SavedQuery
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

    def saved_queries(self) -> list[SavedQuery]:
        """Return all saved queries, sorted by name."""
        with self._lock:
            queries = self._state.queries
            return [queries[name] for name in sorted(queries)]

    def saved_query(self, name: str) -> SavedQuery | None:
        """Return the saved query with this name, or None."""
        return self._state.queries.get(name)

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
