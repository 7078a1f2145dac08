"""Cost reports: period comparisons, breakdowns by group, and the reasons for changes."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from datetime import datetime
from typing import TYPE_CHECKING, Final, NamedTuple
from urllib.parse import urlsplit

from analytics.cost.changes import JobCostChange, explain_cost_changes
from analytics.cost.ledger import Ledger, ledger, total_of
from analytics.cost.money import DOLLAR, MICRODOLLAR, NANODOLLAR, in_dollars, rounding_unit
from analytics.cost.periods import Period, period_of
from analytics.cost.prices import Rate, price_versions, single_run_charge
from app.features.costs.price_books import cloud_services
from engine.core.clock import DAY_US, from_datetime, rfc3339
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant
from engine.history.queries.costs import (
    CostSums,
    JobVersionUsage,
    step_runs,
    sum_costs,
    versions_run_in,
)
from engine.history.readable import Readable
from engine.model.calendar import iso_date
from engine.model.jobs.job import Document, Job
from engine.model.kinds.rate import RateSpec
from engine.model.kinds.team import TeamSpec
from engine.state.view import View

if TYPE_CHECKING:
    from app.features.costs.schemas import (
        ChargebackEntry,
        ChargebackReport,
        CostBreakdown,
        CostReason,
        CostReasons,
        CostSpan,
        CostSummary,
        ExecutionCost,
        JobCost,
    )

CURRENCY: Final = "USD"
GROUPS: Final = ("job", "team", "namespace", "target", "rate")


class CostSource(NamedTuple):
    """The data from which costs are computed, limited to what the caller may see.

    `is_unrestricted` is set if the caller may see everything. Prices apply to all callers,
    including those who may not read them. If `namespace` is set, totals cover only its runs.
    """

    view: View
    history: Readable
    rates: tuple[Rate, ...]
    is_unrestricted: bool = True
    namespace: str = ""


def node_cost_source(view: View, history: Readable) -> CostSource:
    """Return the input for cost reports, with all of a node's jobs, runs and prices."""
    rates = (
        Rate(resource.name, RateSpec.model_validate(resource.body))
        for resource in view.resources("rate")
    )
    return CostSource(view, history, tuple(rates))


class CostComparison(NamedTuple):
    """The costs of a period so far, and of the same part of the previous period."""

    period: Period
    now: Ledger
    before: Ledger


def costs_between(
    source: CostSource, since: Instant, until: Instant, zone: str, *, by_job_and_day: bool = False
) -> Ledger:
    """Return the costs of the runs in a time range."""
    return ledger(
        source.history,
        since,
        until,
        zone,
        source.rates,
        cloud_services(),
        has_idle=source.is_unrestricted,
        namespace=source.namespace,
        by_job_and_day=by_job_and_day,
    )


def workflow_step_costs(source: CostSource, jobs: Iterable[Job], window: Ledger) -> Ledger:
    """Return the costs of runs started by the workflows in `jobs`, in `window`'s period."""
    since, until, zone = window.since, window.until, window.zone
    workflows = [job.id for job in jobs if job.spec.is_workflow]
    runs = step_runs(source.history, since, workflows) if workflows else []
    if not runs:
        return Ledger(since, until, zone)
    return ledger(
        source.history, since, until, zone, source.rates, cloud_services(), executions=runs
    )


def period_costs(source: CostSource, text: str, zone: str, now: Instant) -> tuple[Period, Ledger]:
    """Parse a period, and return it with the costs of its elapsed part.

    Raises:
        InvalidDocument: the period or the time zone is invalid.
    """
    period = period_of(text, zone, now)
    until = max(period.since, min(period.until, now))
    return period, costs_between(source, period.since, until, zone)


def compare_with_previous_period(
    source: CostSource, text: str, zone: str, now: Instant
) -> CostComparison:
    """Return a period's costs so far, with those of the same part of the previous period."""
    period, current = period_costs(source, text, zone, now)
    before = period.before
    until = before.until
    if current.until < period.until:
        until = min(until, before.since + current.until - current.since)
    return CostComparison(period, current, costs_between(source, before.since, until, zone))


def summary(comparison: CostComparison, notice: str = "") -> CostSummary:
    """Return a period's total cost, its breakdown, daily costs and change from the last."""
    now, before = comparison.now, comparison.before
    parts = [*_parts(now.runs), sum(now.idle.values())]
    unit = rounding_unit(now.total)
    *amounts, idle = in_dollars(parts, unit)
    breakdown = _breakdown(amounts)
    (total,), (earlier,) = in_dollars([now.total], unit), in_dollars([before.total], unit)
    days = sorted(now.days)
    return {
        **_period_fields(comparison.period, now),
        "total_cost": total,
        "compute_cost": breakdown["compute"],
        "storage_cost": 0.0,
        "network_cost": breakdown["egress"],
        "execution_count": now.runs.runs,
        "avg_cost_per_execution": _average(now.runs),
        "breakdown": {**breakdown, "idle": idle},
        "trend": {
            "previous_period": comparison.period.before.name,
            "previous_cost": earlier,
            "change": in_dollars([now.total - before.total], unit)[0],
            "change_percent": round(100 * (now.total / before.total - 1), 1)
            if before.total
            else None,
            "days": [
                {"date": iso_date(day), "cost": cost}
                for day, cost in zip(
                    days, in_dollars([now.days[day] for day in days], unit), strict=True
                )
            ],
        },
        "unpriced_jobs": len(now.unpriced),
        "notice": notice,
        "unpriced_executions": sum(now.unpriced.values()),
    }


def explain_cost_change(comparison: CostComparison, most: int) -> CostReasons:
    """Explain why a period costs more or less than the previous one, largest reason first."""
    all_reasons = explain_cost_changes(comparison.now, comparison.before)
    total_change = comparison.now.total - comparison.before.total
    unit = rounding_unit(max(comparison.now.total, comparison.before.total))
    remainder = sum(reason.difference for reason in all_reasons[most:])
    differences = in_dollars(
        [reason.difference for reason in all_reasons[:most]] + [remainder], unit
    )
    return {
        **_period_fields(comparison.period, comparison.now),
        "previous_period": comparison.period.before.name,
        "previous_cost": in_dollars([comparison.before.total], unit)[0],
        "total_cost": in_dollars([comparison.now.total], unit)[0],
        "change": in_dollars([total_change], unit)[0],
        "reasons": [
            _reason(reason, difference, unit)
            for reason, difference in zip(all_reasons, differences[:-1], strict=False)
        ],
        "others": {"count": len(all_reasons[most:]), "change": differences[-1]},
    }


def job_cost_report(source: CostSource, job: Job, text: str, zone: str, now: Instant) -> JobCost:
    """Return a job's costs in a period so far. A workflow includes the runs it started."""
    period = period_of(text, zone, now)
    until = max(period.since, min(period.until, now))
    job_ledger = ledger(
        source.history, period.since, until, zone, source.rates, cloud_services(), jobs=[job.id]
    )
    job_ledger.jobs = workflow_step_costs(source, [job], job_ledger).jobs | job_ledger.jobs
    sums, unit = job_ledger.runs, rounding_unit(job_ledger.total)
    total = in_dollars([job_ledger.total], unit)[0]
    return {
        **_period_fields(period, job_ledger),
        "job_id": job.id,
        "job_name": job.name,
        "namespace": job.namespace,
        "total_cost": total,
        "execution_count": sums.runs,
        "avg_cost_per_execution": _average(sums),
        "breakdown": _breakdown(in_dollars(_parts(sums), unit, total)),
    }


def run_cost_report(source: CostSource, run: Document) -> ExecutionCost:
    """Return the cost breakdown of one run, given its record from the history."""
    completed_us = from_datetime(datetime.fromisoformat(run["completed_at"]))
    ran = [
        usage
        for usage in versions_run_in(
            source.history, completed_us, completed_us + 1, [run["job_id"]]
        )
        if (usage.job_id, usage.version) == (run["job_id"], run["job_version"])
    ]
    prices_by_version, _, _ = price_versions(
        ran, source.rates, cloud_services(), iso_date(completed_us // DAY_US)
    )
    prices = [*prices_by_version.values()]
    charges = {key: single_run_charge(price) for key, price in prices_by_version.items()}
    costs = sum_costs(
        source.history, completed_us, completed_us + 1, 0, charges, executions=[run["id"]]
    )
    sums = total_of(costs.jobs.values())
    unit = MICRODOLLAR if sums.total >= MICRODOLLAR else NANODOLLAR
    parts, total = _parts(sums), in_dollars([sums.total], unit)[0]
    return {
        "execution_id": run["id"],
        "job_id": run["job_id"],
        "job_name": run["job_name"],
        "currency": CURRENCY,
        "total_cost": total if prices else None,
        "rate": prices[0].rate.name if prices else "",
        "breakdown": _breakdown(in_dollars(parts, unit, total)),
    }


def _reason(reason: JobCostChange, difference: float, unit: int) -> CostReason:
    amounts = in_dollars([cause.amount for cause in reason.causes], unit, difference)
    return {
        "job_id": reason.job_id,
        "job_name": reason.name,
        "namespace": reason.namespace,
        "previous_cost": in_dollars([reason.before], unit)[0],
        "cost": in_dollars([reason.now], unit)[0],
        "change": difference,
        "summary": ", ".join(
            cause.summary for cause in reason.causes if abs(cause.amount) * 2 >= unit
        )
        or reason.causes[0].summary,
        "causes": [
            {"kind": cause.kind, "change": amount, "summary": cause.summary}
            for cause, amount in zip(reason.causes, amounts, strict=True)
        ],
    }


def chargeback(
    view: View, period: Period, now: Ledger, group_by: str, notice: str
) -> ChargebackReport:
    """Return the cost of each group. The rounded amounts add up exactly to the total.

    Raises:
        InvalidDocument: `group_by` is not a supported grouping.
    """
    groups = now.sums_by(_group_key(view, now, group_by))
    names = sorted(groups, key=lambda name: (-groups[name].total, name))
    idle = sorted(now.idle) if now.idle else []
    unit = rounding_unit(now.total)
    amounts = [groups[name].total for name in names] + [now.idle[name] for name in idle]
    rounded = in_dollars(amounts, unit)
    entries: list[ChargebackEntry] = [
        {
            "name": name,
            "cost": cost,
            "percentage": _percent(groups[name].total, now.total),
            "execution_count": groups[name].runs,
            "breakdown": _breakdown(in_dollars(_parts(groups[name]), unit, cost)),
        }
        for name, cost in zip(names, rounded, strict=False)
    ]
    entries += [
        {
            "name": f"machines without work: {name}",
            "cost": cost,
            "percentage": _percent(now.idle[name], now.total),
            "execution_count": 0,
            "breakdown": {"idle": cost},
        }
        for name, cost in zip(idle, rounded[len(names) :], strict=True)
    ]
    entries.sort(key=lambda entry: -entry["cost"])
    return {
        **_period_fields(period, now),
        "notice": notice,
        "group_by": group_by,
        "total_cost": in_dollars([now.total], unit)[0],
        "entries": entries,
    }


def _group_key(view: View, found: Ledger, text: str) -> Callable[[JobVersionUsage], str]:
    if text.startswith(("tag:", "label:")):
        tag = text.partition(":")[2]
        return lambda ran: ran.tags.get(tag, "")
    if text == "team":
        teams = teams_of(view)
        return lambda ran: teams.get(ran.namespace, "")
    key_functions: dict[str, Callable[[JobVersionUsage], str]] = {
        "job": lambda ran: f"{ran.namespace}/{ran.name}",
        "namespace": lambda ran: ran.namespace,
        "target": lambda ran: urlsplit(ran.url).netloc.rpartition("@")[2] or ran.url,
        "rate": lambda ran: found.prices[ran.job_id, ran.version].rate.name,
    }
    if text not in key_functions:
        hint = f"one of {', '.join(GROUPS)}, or tag:KEY"
        raise InvalidDocument(
            [Problem("group_by", f"{text[:40]!r} is not a supported grouping", hint)]
        )
    return key_functions[text]


def teams_of(view: View) -> dict[str, str]:
    """Return each namespace's team: its owner, or else the first team that lists it."""
    teams: dict[str, str] = {}
    for team in view.resources("team"):
        for name in TeamSpec.model_validate(team.body).namespaces:
            teams.setdefault(name, team.name)
    for namespace in view.resources("namespace"):
        if owner := namespace.body.get("owner"):
            teams[namespace.name] = owner
    return teams


def _parts(sums: CostSums) -> list[int]:
    return [sums.compute, sums.invocations, sums.egress, sums.retries, sums.waiting]


def _breakdown(amounts: Iterable[float]) -> CostBreakdown:
    """Label the dollar amounts of a cost's components, which are in the order of `_parts`."""
    compute, invocations, egress, retries, waiting = amounts
    return {
        "compute": compute,
        "invocations": invocations,
        "egress": egress,
        "retries": retries,
        "waiting": waiting,
    }


def _average(sums: CostSums) -> float:
    return sums.total / sums.runs / DOLLAR if sums.runs else 0.0


def _percent(part: int, total: int) -> float:
    return round(100 * part / total, 1) if total else 0.0


def _period_fields(period: Period, costs: Ledger) -> CostSpan:
    return {
        "period": period.name,
        "timezone": period.zone,
        "start_date": rfc3339(costs.since),
        "end_date": rfc3339(costs.until),
        "currency": CURRENCY,
    }
