"""Alarms about workers that are gone, with the jobs that can no longer run."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from engine.core.alarms import Alarm, AlarmCode
from engine.core.english import counted
from engine.model.jobs.job import Job
from engine.model.kinds.scaler import ScalerSpec
from engine.state.view import View
from engine.state.worker_registry import Worker

JOBS_NAMED: Final = 5


class _Demand(NamedTuple):
    """The worker that some jobs need, and whether an autoscaler starts it."""

    namespace: str
    labels: tuple[str, ...]
    is_autoscaled: bool

    def is_met_by(self, worker: Worker) -> bool:
        return self.namespace in worker.scope and worker.all_labels.issuperset(self.labels)


def lost_worker_alarms(
    view: View, absent: Sequence[Worker], limit: int, *, reports_stopped: bool
) -> list[Alarm]:
    """Return up to `limit` alarms for absent workers, and one that counts the rest."""
    reported = [worker for worker in absent if worker.is_lost or reports_stopped]
    found = _alarms(view, reported, set(absent)) if reported else ()
    alarms = sorted(found, key=lambda alarm: (not alarm.namespace, alarm.key))
    if rest := {alarm.subject for alarm in alarms[limit:]}:
        message = f"more workers are absent: {len(rest)} more; see chronosctl cluster worker list"
        alarms[limit:] = [Alarm(AlarmCode.WORKER_LOST, message)]
    return alarms


def _alarms(view: View, reported: Sequence[Worker], absent: set[Worker]) -> Iterator[Alarm]:
    """Yield the alarms for those absent workers that are `reported`.

    Jobs that no worker can run are named in an alarm of their own namespace, about the last worker
    that could. Any other worker has an alarm only if it vanished and nothing replaces it.
    """
    demands = _demands(view)
    workers = [*view.workers(), *view.stopped_workers()]
    present = [worker for worker in workers if worker not in absent]
    unmet = {demand for demand in demands if not any(map(demand.is_met_by, present))}
    for worker in sorted(reported, key=lambda worker: -worker.heard_us):
        if not (worker.is_lost or unmet):
            continue
        served = {demand for demand in demands if demand.is_met_by(worker)}
        stranded: dict[str, set[str]] = defaultdict(set)
        for demand in served & unmet:
            if worker.is_lost or not demand.is_autoscaled:
                stranded[demand.namespace] |= demands[demand]
        unmet -= served
        for namespace, jobs in sorted(stranded.items()):
            names = ", ".join(sorted(jobs)[:JOBS_NAMED]) + (", ..." * (len(jobs) > JOBS_NAMED))
            effect = f"{counted(len(jobs), 'job')} in {namespace} can no longer run ({names})"
            yield _alarm(worker, effect, namespace)
        if stranded or not worker.is_lost or any(demand.is_autoscaled for demand in served):
            continue
        if not any(w.labels == worker.labels and w.since_us > worker.heard_us for w in workers):
            effect = "the cluster has fewer slots for commands, but no job needs only this worker"
            yield _alarm(worker, effect, worker.namespace)


def _alarm(worker: Worker, effect: str, namespace: str) -> Alarm:
    return Alarm(
        AlarmCode.WORKER_LOST,
        f"the worker {worker.name} {'is unreachable' if worker.is_lost else 'was stopped'}: "
        f"{effect}; start it, or another worker with {', '.join(worker.labels) or 'no labels'}",
        worker.name,
        namespace,
    )


def _demands(view: View) -> dict[_Demand, set[str]]:
    """Return the names of the enabled jobs and workflows that need each kind of worker."""
    scalers = [(ScalerSpec.model_validate(s.body), s.namespace) for s in view.resources("scaler")]
    demands: dict[_Demand, set[str]] = defaultdict(set)
    for job in view.jobs():
        for labels in _required_labels(job) if job.enabled and job.spec.target else ():
            is_autoscaled = any(scaler.covers(job, namespace) for scaler, namespace in scalers)
            demands[_Demand(job.namespace, labels, is_autoscaled)].add(job.name)
    return demands


def _required_labels(job: Job) -> set[tuple[str, ...]]:
    return {spec.labels for spec in (job.spec, *job.spec.steps.values()) if spec.labels}
