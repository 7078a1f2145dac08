"""Queries on resources, their owners and status, and namespace limits."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping

from engine.core.ids import JobId
from engine.core.version import LEVEL
from engine.guard.delegation import job_delegations, resource_delegations
from engine.guard.need import Need
from engine.model.backup_progress import BackupProgress
from engine.model.egress import EgressPolicy, egress_policy_of
from engine.model.jobs.job import Job, JobSpec, unsaved_job
from engine.model.kinds.namespace import HISTORY_BYTES
from engine.model.ownership import Ownership
from engine.model.renaming import Rename
from engine.model.repository_sync import RepositorySyncState
from engine.model.resource import NAMESPACE, Resource, key_of
from engine.model.templates.template import PublishedTemplate
from engine.model.trial import Trial
from engine.state.levels import rules_at
from engine.state.messages import Rejected
from engine.state.referrers import gives_way, reject_in_use, rename_of
from engine.state.slots import (
    begun_this_minute,
    weight_of,
)
from engine.state.view.insights import InsightView
from engine.state.view.schedules import ScheduleView


class ResourceView(ScheduleView, InsightView):
    _suspensions: tuple[int, Mapping[str, str]]

    def sync_state(self, repository: str) -> RepositorySyncState:
        """Return the sync status of the Git repository with this name."""
        return self._state.repositories.get(repository) or RepositorySyncState()

    def active_key(self) -> str:
        """Return the name of the encryption key in use, or "" if it was never rotated."""
        return self._state.active_key

    def backup_progress(self, backup: str) -> BackupProgress:
        """Return the progress of the backup with this name."""
        return self._state.backups.get(backup) or BackupProgress()

    def trial(self, experiment: str) -> Trial:
        """Return the latest run of the chaos experiment called `namespace/name`."""
        return self._state.trials.get(experiment) or Trial()

    def quotas(self, namespace: str) -> dict[str, int]:
        """Return a namespace's quotas by name. A quota that is absent is unlimited."""
        return self._state.shares.quotas.get(namespace, {})

    def history_quotas(self) -> dict[str, int]:
        """Return the bytes of text that each namespace's runs may store in the history."""
        quotas = list(self._state.shares.quotas.items())
        return {name: limits[HISTORY_BYTES] for name, limits in quotas if HISTORY_BYTES in limits}

    def begun_this_minute(self, namespace: str) -> int:
        """Return how many runs a namespace with a per-minute quota has started this minute."""
        with self._lock:
            return begun_this_minute(self._state, namespace)

    def weight(self, namespace: str) -> float:
        """Return a namespace's dispatch weight relative to others. The default is 1."""
        return weight_of(self._state, namespace)

    def reach(self, namespace: str) -> EgressPolicy | None:
        """Return the targets that a namespace's jobs may call, or None if unrestricted."""
        described = self._state.resources.get(key_of(NAMESPACE, "", namespace))
        return egress_policy_of(namespace, described.body) if described else None

    def templates(self) -> list[tuple[PublishedTemplate, ...]]:
        """Return user-defined templates, sorted by id, each with its versions newest first."""
        with self._lock:
            templates = self._state.templates
            return [tuple(templates[key]) for key in sorted(templates)]

    def resources(self, kind: str = "") -> list[Resource]:
        """Return the resources of one kind, or all resources, sorted by namespace and name.

        This includes kinds that this node does not know.
        """
        with self._lock:
            resources = [
                resource
                for resource in self._state.resources.values()
                if kind in ("", resource.kind)
            ]
        return sorted(resources, key=lambda resource: (resource.namespace, resource.name))

    def resource(self, key: str) -> Resource | None:
        """Return the resource with this key (see `key_of`), or None."""
        return self._state.resources.get(key)

    def ownerships(self) -> dict[str, Ownership]:
        """Return a copy of the owners of jobs and resources, by job id or resource key."""
        return self._state.ownerships.copy()

    def suspensions(self) -> Mapping[str, str]:
        """Return why each suspended job or resource is suspended, by job id or resource key."""
        if self._suspensions[0] != (changes := self._resource_changes):
            owned = self._state.ownerships.copy().items()
            self._suspensions = (
                changes,
                {key: ownership.suspension for key, ownership in owned if ownership.suspension},
            )
        return self._suspensions[1]

    def suspension(self, key: str) -> str:
        """Return why a job or resource is suspended, or "" if it is not."""
        ownership = self._state.ownerships.get(key)
        return ownership.suspension if ownership else ""

    def gives_way(self, referrer: Job | Resource, target: Job | Resource) -> bool:
        """Return whether a reference is suspended, and so does not block another team."""
        return gives_way(self._state, referrer, target)

    def why_in_use(
        self,
        target: Job | Resource,
        is_visible: Callable[[Job | Resource], bool],
        deleted_with: Collection[str] = (),
        updated: Collection[str] = (),
    ) -> Rejected | None:
        """Return why a job or resource cannot be deleted, naming only visible referrers."""
        with self._lock:
            rules = rules_at(LEVEL)
            return reject_in_use(self._state, target, rules, deleted_with, is_visible, updated)

    def rename_of(self, job: Job, new_name: str) -> Rename:
        """Describe the change of a job's name within its namespace."""
        with self._lock:
            return rename_of(self._state, job, new_name)

    def deleted_approvers(self, workflow: Job) -> tuple[str, ...]:
        """Return the keys of a workflow's approvers that were deleted since they were added."""
        return self._state.deleted_approvers.get(workflow.id, ())

    def deleted_spec(self, job_id: JobId) -> JobSpec | None:
        """Return a deleted job's last definition with its credentials, while that is kept."""
        kept = self._state.deleted_jobs.get(job_id)
        return kept.spec if kept else None

    def current_or_deleted_job(self, job_id: JobId) -> Job | None:
        """Return a job, or what restoring it would bring back while its definition is kept."""
        with self._lock:
            if spec := self.deleted_spec(job_id):
                return unsaved_job(spec, enabled=False, job_id=job_id)
            return self._state.jobs.get(job_id)

    def is_active(self, resource: Resource) -> bool:
        """Return whether a resource is active, that is, neither disabled nor suspended."""
        return bool(resource.body.get("enabled", True)) and not self.suspension(resource.key)

    def delegations(self, key: str) -> list[Need]:
        """Return the permissions that a resource or job uses on its owner's behalf.

        For a job, this covers all of its versions in use.
        """
        if (resource := self.resource(key)) is not None:
            return list(resource_delegations(resource, self))
        job = self.job(key)
        versions = (job, *self._state.former.get(job.id, ())) if job else ()
        return [need for version in versions for need in job_delegations(version.spec, self)]
