"""The outcomes of the work on which the state machine may still have to decide."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field

from msgspec import structs

from engine.core.ids import JobId
from engine.model.runs.repair import Repair
from engine.model.runs.work import WorkRecord, range_key


@dataclass(slots=True)
class WorkLedger:
    """One record for each piece of work, for as long as one of three indexes lists its key.

    A plain success is in none of them, so it is only in the history.

    Attributes:
        losses: each job's failed and missed work since it last succeeded, which is its health.
        timelines: the fire times of each job that dependencies may ask for.
        recent: the work of the latest repeats and steps, and of running repairs. A repeat is
            planned from the history, and checks here what has changed since. `KEY/*` stands for
            all work in a workflow or step that was marked or repeated, and `KEY/` for some of it.
        forgotten_index: the latest log entry whose outcome has left `recent`.
    """

    records: dict[str, WorkRecord] = field(default_factory=dict)
    losses: dict[JobId, list[str]] = field(default_factory=dict)
    timelines: dict[JobId, list[str]] = field(default_factory=dict)
    recent: dict[str, None] = field(default_factory=dict)
    forgotten_index: int = 0
    repairs: dict[str, Repair] = field(default_factory=dict)

    def losses_of(self, job_id: JobId) -> list[WorkRecord]:
        """Return a job's losses, oldest first."""
        return [self.records[key] for key in self.losses.get(job_id, ())]

    def timeline_of(self, job_id: JobId) -> list[WorkRecord]:
        """Return a job's timeline, oldest first."""
        return [self.records[key] for key in self.timelines.get(job_id, ())]

    def set_losses(self, job_id: JobId, records: list[WorkRecord]) -> None:
        """Replace a job's losses."""
        self._set(self.losses, job_id, records)

    def set_timeline(self, job_id: JobId, records: list[WorkRecord]) -> None:
        """Replace a job's timeline."""
        self._set(self.timelines, job_id, records)

    def release(self, keys: Iterable[str]) -> None:
        """Delete those of some records that no index lists."""
        for key in keys:
            job_id = self.records[key].job_id
            indexes = self.recent, self.losses.get(job_id, ()), self.timelines.get(job_id, ())
            if not any(key in index for index in indexes):
                del self.records[key]

    def is_in_repair(self, work: str) -> bool:
        """Return whether a running repair has yet to start some work."""
        return any(repair.will_run(work) for repair in self.repairs.values())

    def _set(self, index: dict[JobId, list[str]], job_id: JobId, records: list[WorkRecord]) -> None:
        former, listed = index.pop(job_id, ()), {record.key: record for record in records}
        if listed:
            self.records |= listed
            index[job_id] = [*listed]
        self.release(key for key in former if key not in listed)


def bounded(records: list[WorkRecord], most: int) -> list[WorkRecord]:
    """Return at most `most` records, by merging the oldest into a range."""
    if len(records) <= most:
        return records
    oldest, rest = records[: 1 - most], records[1 - most :]
    first_us, latest = min(record.fire_us for record in oldest), oldest[-1]
    key = range_key(latest.job_id, first_us, latest.last_us)
    fires = sum(record.fires for record in oldest)
    return [structs.replace(latest, key=key, fire_us=first_us, fires=fires), *rest]
