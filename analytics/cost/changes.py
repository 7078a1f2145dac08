"""Explains the cost difference between two periods, by job and by cause."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import Final, NamedTuple

from analytics.charts.units import milliseconds
from analytics.cost.ledger import Ledger, total_of
from engine.core.english import counted
from engine.history.queries.costs import CostSums, JobVersionUsage

IDLE: Final = "machines without work"


class CostChangeCause(NamedTuple):
    """One cause of a cost change, with its description and amount. Savings are negative."""

    kind: str
    amount: int
    summary: str


class JobCostChange(NamedTuple):
    """The change in one job's cost, with causes that add up to it, largest first."""

    job_id: str
    name: str
    namespace: str
    before: int
    now: int
    causes: tuple[CostChangeCause, ...]

    @property
    def difference(self) -> int:
        """Increase in cost compared with the earlier period."""
        return self.now - self.before


def explain_cost_changes(now: Ledger, before: Ledger) -> list[JobCostChange]:
    """Return each job's contribution to the cost change between two periods, largest first."""
    new, old = _by_job(now), _by_job(before)
    changes = []
    for job_id in new.keys() | old.keys():
        ran, after = new.get(job_id) or (old[job_id][0], [])
        earlier = old.get(job_id, (ran, []))[1]
        sums, sums_before = total_of(after), total_of(earlier)
        causes = tuple(
            sorted(_split_cost_change(sums, sums_before), key=lambda cause: -abs(cause.amount))
        )
        reason = JobCostChange(
            job_id, ran.name, ran.namespace, sums_before.total, sums.total, causes
        )
        changes.append(reason)
    for rate in now.idle.keys() | before.idle.keys():
        spent, spent_before = now.idle.get(rate, 0), before.idle.get(rate, 0)
        description = "had less work" if spent > spent_before else "had more work"
        cause = CostChangeCause("idle", spent - spent_before, description)
        changes.append(JobCostChange("", f"{IDLE}: {rate}", "", spent_before, spent, (cause,)))
    return sorted(
        (change for change in changes if change.difference),
        key=lambda change: (-abs(change.difference), change.namespace, change.name),
    )


def _by_job(ledger: Ledger) -> dict[str, tuple[JobVersionUsage, list[CostSums]]]:
    """Return each job's latest version and the costs of all its versions."""
    version_sums: dict[str, list[CostSums]] = defaultdict(list)
    latest: dict[str, JobVersionUsage] = {}
    for key in sorted(ledger.jobs):
        version_sums[key[0]].append(ledger.jobs[key])
        latest[key[0]] = ledger.ran[key]
    return {job_id: (latest[job_id], sums) for job_id, sums in version_sums.items()}


def _split_cost_change(now: CostSums, before: CostSums) -> Iterator[CostChangeCause]:
    """Split a job's cost change into causes that add up to it exactly."""
    if not before.runs or not now.runs:
        description = (
            f"ran {counted(now.runs, 'time')}, and not at all before"
            if now.runs
            else "no longer ran"
        )
        yield CostChangeCause("new" if now.runs else "gone", now.total - before.total, description)
        return
    own_before = before.total - before.retries - before.waiting
    runs = own_before * (now.runs - before.runs) // before.runs
    as_before = before.compute * now.runs // before.runs
    of_time = before.compute * now.busy_ms // before.busy_ms if before.busy_ms else now.compute
    longer = of_time - as_before
    retries, waiting = now.retries - before.retries, now.waiting - before.waiting
    remainder = now.total - before.total - runs - longer - retries - waiting
    took, took_before = (sums.busy_ms / sums.runs for sums in (now, before))
    for kind, amount, description in (
        ("runs", runs, f"ran {counted(now.runs, 'time')} instead of {before.runs:,}"),
        (
            "duration",
            longer,
            f"took {milliseconds(took)} per run instead of {milliseconds(took_before)}",
        ),
        (
            "retries",
            retries,
            (
                f"was retried {counted(now.attempts - now.runs, 'time')} instead of "
                f"{before.attempts - before.runs:,}"
            ),
        ),
        ("waiting", waiting, "its waiting time changed"),
        ("price", remainder, "its size or price changed"),
    ):
        if amount:
            yield CostChangeCause(kind, amount, description)
