"""Read-only questions about documents that other regions have, too; see `View`."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager

from engine.core.ids import Instant, JobId
from engine.federation.assignments import Handoff
from engine.model.job import Job
from engine.state.awaited import job_named
from engine.state.replicas import JOB, Conflict, Replica, Thing, mark_of, thing_in
from engine.state.state import State, full_name


class Replicated:
    """What is noted of them; it is for the node itself, as it hides nothing.

    Args:
        state: gives the present one.
        lock: held by whoever writes.
    """

    def __init__(self, state: Callable[[], State], lock: AbstractContextManager[object]):
        self._state = state
        self._lock = lock

    def thing(self, key: str) -> Thing | None:
        """A job, calendar or resource by a key such as `job/default/backup`."""
        with self._lock:
            return thing_in(self._state(), key)

    def replica(self, key: str) -> Replica | None:
        """What is known of one."""
        return self._state().replicas.known.get(key)

    def after(self, entry: int) -> list[tuple[str, Replica]]:
        """Those that were noted by later entries than this, in their order."""
        found = []
        with self._lock:
            for key, replica in reversed(self._state().replicas.known.items()):
                if replica.entry <= entry:
                    break
                found.append((key, replica))
        return found[::-1]

    @property
    def latest_edit(self) -> Instant:
        """The latest edit in any region that this one knows of."""
        return self._state().replicas.latest

    def conflicts(self) -> list[Conflict]:
        """Edits of regions that did not know each other, those that changed last at the end."""
        with self._lock:
            return list(self._state().replicas.conflicts.values())

    def conflict(self, identity: str) -> Conflict | None:
        """The conflict with this id."""
        return self._state().replicas.conflicts.get(identity)

    def faults(self) -> dict[str, str]:
        """Why documents are not the same in all regions, by their keys."""
        with self._lock:
            return self._state().replicas.faults.copy()

    # ---- shared jobs --------------------------------------------------------------------------

    def handoff(self, job: JobId) -> Handoff | None:
        """This region's record of a shared job."""
        return self._state().replicas.handoffs.get(job)

    @property
    def has_handoffs(self) -> bool:
        """Whether any job has such a record."""
        return bool(self._state().replicas.handoffs)

    @property
    def handoffs_entry(self) -> int:
        """The entry that last changed an assignment."""
        return self._state().replicas.handoffs_entry

    def is_copied(self, job: Job) -> bool:
        """Whether a job was received from, or offered to, other regions."""
        return self.replica(_key(job)) is not None

    def is_withheld(self, job: Job) -> bool:
        """Whether a job cannot be offered to other regions, for example because of a secret."""
        return not self.is_copied(job) and _key(job) in self._state().replicas.faults

    def is_local(self, job: Job, region: str) -> bool:
        """Whether a job comes from this region, which is called `region`."""
        replica = self.replica(_key(job))
        if replica is None or replica.known.keys() <= {region}:
            return True
        # A job that replaces a deleted one inherits the edits of its name.
        return replica.region == region and job.version == 1

    def edits(self, job: Job, region: str) -> dict[str, Instant]:
        """The latest edit from each region in a job, including one that is not offered yet."""
        replica = self.replica(_key(job))
        edits = dict(replica.known) if replica else {}
        if replica is None or replica.mark != mark_of(job):
            edits[region] = max(job.updated_at, edits.get(region, 0) + 1)
        return edits

    def linked_by_dependencies(self, job: Job) -> list[Job]:
        """A job, and all that it waits for or that wait for it, directly or not."""
        linked, seen = [job], {job.id}
        with self._lock:
            state = self._state()
            for known in linked:  # which grows meanwhile
                upstream = [job_named(state, name) for name in known.spec.depends_on]
                for other in (*upstream, *state.awaited.users.get(known.id, ())):
                    if other not in seen and other in state.jobs:
                        seen.add(other)
                        linked.append(state.jobs[other])
        return linked

    def workflows_running(self, job: Job) -> list[JobId]:
        """The workflows with a step that runs a job."""
        with self._lock:
            return sorted(self._state().run_by.get(full_name(job.namespace, job.name), ()))


def _key(job: Job) -> str:
    return f"{JOB}/{job.namespace}/{job.name}"
