"""Read-only queries about the documents that are shared with other regions."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager

from engine.core.graphs import reachable
from engine.core.ids import Instant, JobId
from engine.federation.assignments import Handoff
from engine.model.jobs.job import Job
from engine.state.dependencies import job_id_by_name
from engine.state.replicas import JOB, Conflict, Replica, ReplicatedDocument, edit_fingerprint
from engine.state.replicated_documents import document_by_key
from engine.state.state import State, full_name


class ReplicationView:
    """A read-only view of the replication state, available through `View`.

    It applies no access control, so it is only for the node's own use.

    Args:
        state: returns the current state.
        lock: the lock that is held while the state is modified.
        opened: returns a job with its credentials decrypted, since each region has its own key.
    """

    def __init__(
        self,
        state: Callable[[], State],
        lock: AbstractContextManager[object],
        opened: Callable[[Job], Job] = lambda job: job,
    ):
        self._state = state
        self._lock = lock
        self._opened = opened

    def document(self, key: str) -> ReplicatedDocument | None:
        """Return the job, calendar or resource with a key such as `job/default/backup`."""
        with self._lock:
            document = document_by_key(self._state(), key)
        return self._opened(document) if isinstance(document, Job) else document

    def replica(self, key: str) -> Replica | None:
        """Return the replication record of the document with this key, if there is one."""
        return self._state().replicas.known.get(key)

    def after(self, entry: int) -> list[tuple[str, Replica]]:
        """Return the replication records that changed after a log index, oldest first."""
        changed = []
        with self._lock:
            for key, replica in reversed(self._state().replicas.known.items()):
                if replica.entry <= entry:
                    break
                changed.append((key, replica))
        return changed[::-1]

    @property
    def latest_edit(self) -> Instant:
        """The time of the latest edit in any region that this region knows of."""
        return self._state().replicas.latest

    def conflicts(self) -> list[Conflict]:
        """Return the edit conflicts between regions, with the most recently changed one last."""
        with self._lock:
            return list(self._state().replicas.conflicts.values())

    def conflict(self, identity: str) -> Conflict | None:
        """Return the edit conflict with this id, if there is one."""
        return self._state().replicas.conflicts.get(identity)

    def errors(self) -> dict[str, str]:
        """Return the reason why each document differs between regions, by document key."""
        with self._lock:
            return self._state().replicas.faults.copy()

    # ---- shared jobs --------------------------------------------------------------------------

    def handoff(self, job: JobId) -> Handoff | None:
        """Return this region's record of a job's handoffs between regions."""
        return self._state().replicas.handoffs.get(job)

    @property
    def has_handoffs(self) -> bool:
        """Whether any job has a record of handoffs between regions."""
        return bool(self._state().replicas.handoffs)

    @property
    def handoffs_entry(self) -> int:
        """The index of the log entry that last changed a shared job's assignment to a region."""
        return self._state().replicas.handoffs_entry

    def is_copied(self, job: Job) -> bool:
        """Return whether a job was received from, or offered to, other regions."""
        return self.replica(job_key(job)) is not None

    def is_withheld(self, job: Job) -> bool:
        """Return whether a job cannot be shared with other regions, such as due to a secret."""
        return not self.is_copied(job) and job_key(job) in self._state().replicas.faults

    def is_local(self, job: Job, region: str) -> bool:
        """Return whether a job originates from this region, whose name is `region`."""
        replica = self.replica(job_key(job))
        if replica is None or replica.latest_edits.keys() <= {region}:
            return True
        # A job that replaces a deleted one inherits the edits of its name.
        return replica.region == region and job.version == 1

    def edits(self, job: Job, region: str) -> dict[str, Instant]:
        """Return the time of each region's latest edit of a job.

        This includes a local edit that has not been offered to other regions yet.
        """
        replica = self.replica(job_key(job))
        edits = dict(replica.latest_edits) if replica else {}
        if replica is None or replica.mark != edit_fingerprint(job):
            edits[region] = max(job.updated_at, edits.get(region, 0) + 1)
        return edits

    def linked_by_dependencies(self, job: Job) -> list[Job]:
        """Return a job and all jobs connected to it by dependencies, directly or indirectly."""
        with self._lock:
            state = self._state()

            def neighbors(current: Job) -> list[Job]:
                upstream = [job_id_by_name(state, name) for name in current.spec.depends_on]
                ids = (*upstream, *state.awaited.users.get(current.id, ()))
                return [state.jobs[key] for key in ids if key in state.jobs]

            return reachable([job], neighbors, lambda other: other.id)

    def workflows_running(self, job: Job) -> list[JobId]:
        """Return the ids of the workflows that have a step which runs a job."""
        with self._lock:
            return sorted(self._state().run_by.get(full_name(job.namespace, job.name), ()))


def job_key(job: Job) -> str:
    """Return the key by which regions identify a job."""
    return f"{JOB}/{job.namespace}/{job.name}"
