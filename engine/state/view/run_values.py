"""Queries for the sensitive values of runs, and for the credentials of jobs."""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec import structs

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
    _job_ciphertexts: tuple[int, list[str]]

    def sealer(self, job_id: JobId) -> Sealer:
        """Return what encrypts and decrypts the values of a job's runs."""
        return Sealer(self.cipher, job_id, self.cipher is not None)

    def opened(self, job: Job) -> Job:
        """Return a job with its credentials as written, to compare or edit it. Never show it."""
        if not job.spec.sealed:
            return job
        from engine.model.credentials.sealed_jobs import opened_spec  # few jobs have any

        return structs.replace(job, spec=opened_spec(job.spec, self.cipher))

    @property
    def has_unsealed_jobs(self) -> bool:
        """Whether the jobs of an earlier release may still have credentials in plain text."""
        return self._state.has_unsealed_jobs

    def live_versions(self) -> list[Job]:
        """Return all jobs, and their former versions that runs or canaries still use."""
        with self._lock:
            return self._state.live_versions()

    def job_ciphertexts(self) -> list[str]:
        """Return the encrypted credentials of all jobs."""
        changes = self._job_changes
        if self._job_ciphertexts[0] != changes:
            texts = [text for job in self.live_versions() for text in job.spec.sealed.values()]
            self._job_ciphertexts = changes, [*dict.fromkeys(texts)]
        return self._job_ciphertexts[1]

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
