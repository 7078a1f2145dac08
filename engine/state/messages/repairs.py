"""Commands and events of repairs."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from engine.guard.need import Need, StateLookup, needs_on_job
from engine.model.runs.repair import Repair, RepairItem
from engine.model.runs.work import WorkRecord
from engine.state.messages import Command, Event


class StartRepair(Command, frozen=True, kw_only=True):
    """Start a repair. `known` has the outcomes of the other work that its items depend on."""

    ABOUT = "repair.id"
    LEVEL = 6

    repair: Repair
    known: tuple[WorkRecord, ...] = ()

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        return _permissions(self.repair, known)


class AdvanceRepair(Command, frozen=True, kw_only=True):
    """Start or settle those items of a repair that no longer have to wait."""

    ABOUT = "id"
    LEVEL = 6
    IS_AUTOMATIC = True

    epoch: int
    id: str


class CancelRepair(Command, frozen=True, kw_only=True):
    """Cancel a repair. Runs that have started continue."""

    ABOUT = "id"
    LEVEL = 6

    id: str

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        repair = known.repair(self.id)
        return _permissions(repair, known) if repair else [Need("execution:replay")]


class RepairStarted(Event, frozen=True, kw_only=True):
    """A repair has started."""

    repair: Repair
    known: tuple[WorkRecord, ...]


class RepairAdvanced(Event, frozen=True, kw_only=True):
    """An item of a repair has got its run, or has ended without one."""

    id: str
    item: RepairItem


class RepairCancelled(Event, frozen=True, kw_only=True):
    """A repair starts no more runs."""

    id: str


def _permissions(repair: Repair, known: StateLookup) -> Iterator[Need]:
    """Yield the permission to rerun for each job, or to backfill if it gets new fire times."""
    needed = {
        (
            "execution:replay" if item.repeats or item.action.is_mark else "backfill:create",
            item.job_id,
        )
        for item in repair.items.values()
    }
    for permission, job_id in sorted(needed):
        if job := known.job(job_id):
            yield from needs_on_job(permission, job)
        else:
            yield from (Need(permission, namespace) for namespace in repair.namespaces)
