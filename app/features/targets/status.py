"""Health of job targets: recent calls, errors, latency, and the runs waiting for each."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Final

from app.features.targets.schemas import TargetUse
from engine.core.clock import SECOND_US, rfc3339
from engine.dispatch.target_names import job_target_name
from engine.history.queries.calls import JobCalls, quantile_ms
from engine.model.circuit import Circuit
from engine.model.jobs.job import Job
from engine.model.runs.execution import Status
from engine.state.view import View

SPAN_US: Final = 15 * 60 * SECOND_US
"""The window over which recent calls to a target are counted."""
JOBS_SHOWN: Final = 20


@dataclass(slots=True)
class _TargetUsage:
    """Usage counters for a target. `steps` is a histogram of call durations."""

    calls: int = 0
    failed: int = 0
    running: int = 0
    waiting: int = 0
    steps: Counter[int] = field(default_factory=Counter)
    jobs: dict[str, None] = field(default_factory=dict)


def targets_in_use(view: View, calls: Iterable[JobCalls]) -> list[TargetUse]:
    """Return targets with recent calls, running or waiting runs, or circuit breaker state.

    Targets that need attention come first, then the most frequently called ones.

    Args:
        view: the cluster state that the caller may see.
        calls: the attempts in the last `SPAN_US` that the caller may see.
    """
    circuits = {circuit.target: circuit for circuit in view.circuits()}
    uses = {name: _TargetUsage() for name in circuits}

    def use_of(job: Job) -> _TargetUsage:
        use = uses.setdefault(job_target_name(job.spec), _TargetUsage())
        use.jobs[f"{job.namespace}/{job.name}"] = None
        return use

    for job_calls in calls:
        job = view.job(job_calls.job_id)
        if job is not None and job.spec.has_target:
            use = use_of(job)
            use.calls += job_calls.calls
            use.failed += job_calls.failed
            if job_calls.step is not None:
                use.steps[job_calls.step] += job_calls.calls
    for run in view.open_executions():
        job = view.job(run.job_id)
        if job is not None and job.spec.has_target:
            if run.awaits:
                use_of(job).waiting += 1
            elif run.status is Status.RUNNING:
                use_of(job).running += 1
    rows = [_document(name, use, circuits.get(name)) for name, use in uses.items()]
    rows.sort(key=lambda row: (row["state"] == "closed", -row["waiting"], -row["calls"]))
    return rows


def target_in_use(view: View, calls: Iterable[JobCalls], target: str, jobs: list[str]) -> TargetUse:
    """Return the usage and health of a single target, with the full list of its jobs."""
    rows = targets_in_use(view, calls)
    unused = _document(target, _TargetUsage(), None)
    target_row = next((row for row in rows if row["target"] == target), unused)
    return target_row | {"jobs": jobs, "jobs_total": len(jobs)}


def jobs_by_target(view: View) -> dict[str, list[str]]:
    """Group the names of all jobs by target. This scans every job."""
    by_target: dict[str, list[str]] = {}
    for job in view.jobs():
        if job.spec.has_target:
            by_target.setdefault(job_target_name(job.spec), []).append(
                f"{job.namespace}/{job.name}"
            )
    return by_target


def _document(name: str, use: _TargetUsage, circuit: Circuit | None) -> TargetUse:
    return {
        "target": name,
        "state": circuit.state.value if circuit else "closed",
        "reason": circuit.reason if circuit else "",
        "by": circuit.by if circuit else "",
        "since": rfc3339(circuit.since_us) if circuit else None,
        "until": rfc3339(circuit.until_us) if circuit and circuit.until_us else None,
        "calls": use.calls,
        "failed": use.failed,
        "error_rate": round(use.failed / use.calls, 4) if use.calls else None,
        "p50_ms": _rounded(quantile_ms(use.steps, 0.5)),
        "p99_ms": _rounded(quantile_ms(use.steps, 0.99)),
        "running": use.running,
        "waiting": use.waiting,
        "jobs": sorted(use.jobs)[:JOBS_SHOWN],
        "jobs_total": len(use.jobs),
    }


def _rounded(ms: float | None) -> float | None:
    return None if ms is None else float(f"{ms:.2g}")
