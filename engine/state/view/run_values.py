"""Queries for the sensitive values of runs."""

from __future__ import annotations

from typing import TYPE_CHECKING

from engine.core.ids import JobId
from engine.model.jobs.job import Job
from engine.model.runs.sealed import Cipher, Sealer
from engine.state.view.cluster import ClusterView
from engine.state.view.jobs import JobView

if TYPE_CHECKING:
    from engine.model.runs.masking import Path


class RunValueView(JobView, ClusterView):
    """Decides which values of a job's runs are encrypted. The node sets `cipher` at startup."""

    cipher: Cipher | None
    _sensitive_paths: dict[tuple[JobId, int], frozenset[Path]]

    def sealer(self, job_id: JobId) -> Sealer:
        """Return what encrypts and decrypts the values of a job's runs."""
        return Sealer(self.cipher, job_id, self.cipher is not None)

    def sensitive_paths(self, job: Job, callers: tuple[JobId, ...] = ()) -> frozenset[Path]:
        """Return the sensitive parts of a job's variables, given the jobs that it now runs."""
        from engine.model.runs.sensitive_paths import sensitive_paths  # few jobs have values

        def paths_of_job(name: str) -> frozenset[Path]:
            other = self.job(name)
            if other is None or other.id in callers:
                return frozenset()
            return self.sensitive_paths(self.requested_version(other), (*callers, job.id))

        cache, key = self._sensitive_paths, (job.id, job.version)
        if key not in cache:
            cache[key] = sensitive_paths(job.spec, paths_of_job)
        return cache[key]
