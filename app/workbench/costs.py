"""What runs cost, as documents: a period beside the one before, by group, and why it changed."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from datetime import datetime
from typing import Final, NamedTuple
from urllib.parse import urlsplit

from analytics.cost.ledger import Ledger, ledger, total_of
from analytics.cost.money import DOLLAR, FINE, in_dollars, unit_of
from analytics.cost.periods import Period, period_of, written
from analytics.cost.prices import Rate, alone, priced
from analytics.cost.why import Reason, reasons
from app.workbench.price_books import services
from engine.core.clock import from_datetime, rfc3339
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant
from engine.history.costs import Ran, Sums, ran_in, step_runs, sums_of
from engine.history.readable import Readable
from engine.model.job import Document, Job
from engine.model.kinds.rate import RateSpec
from engine.model.kinds.team import TeamSpec
from engine.state.view import View
from engine.timing.local_days import DAY_US

CURRENCY: Final = "USD"
PARTS: Final = ("compute", "invocations", "egress", "retries", "waiting")
IDLE: Final = "idle"
GROUPS: Final = ("job", "team", "namespace", "target", "rate")


class Seen(NamedTuple):
    """What costs are made of, as whoever asks may see it; `is_whole` where that is everything.

    Rates count for all, also for those who may not read them.
    """

    view: View
    history: Readable
    rates: tuple[Rate, ...]
    is_whole: bool = True


def seen_by_node(view: View, history: Readable) -> Seen:
    """All that a node knows."""
    rates = (Rate(one.name, RateSpec.model_validate(one.body)) for one in view.resources("rate"))
    return Seen(view, history, tuple(rates))


class Asked(NamedTuple):
    """A period so far, and as much of the one before."""

    period: Period
    now: Ledger
    before: Ledger


def spent(seen: Seen, since: Instant, until: Instant, zone: str) -> Ledger:
    """What the runs of a window cost."""
    return ledger(seen.history, since, until, zone, seen.rates, services(), has_idle=seen.is_whole)


def spent_by_steps(seen: Seen, jobs: Iterable[Job], window: Ledger) -> Ledger:
    """The costs of the runs that the workflows among `jobs` started, in the period of `window`."""
    since, until, zone = window.since, window.until, window.zone
    workflows = [job.id for job in jobs if job.spec.is_workflow]
    runs = step_runs(seen.history, since, workflows) if workflows else []
    if not runs:
        return Ledger(since, until, zone)
    return ledger(seen.history, since, until, zone, seen.rates, services(), executions=runs)


def so_far(seen: Seen, text: str, zone: str, now: Instant) -> tuple[Period, Ledger]:
    """What somebody asks for, as far as it has passed.

    Raises:
        InvalidDocument: it is no period, or there is no such zone.
    """
    period = period_of(text, zone, now)
    until = max(period.since, min(period.until, now))
    return period, spent(seen, period.since, until, zone)


def compared(seen: Seen, text: str, zone: str, now: Instant) -> Asked:
    """The same beside as long a part of the period before."""
    period, found = so_far(seen, text, zone, now)
    before = period.before
    until = before.until
    if found.until < period.until:
        until = min(until, before.since + found.until - found.since)
    return Asked(period, found, spent(seen, before.since, until, zone))


def summary(asked: Asked) -> Document:
    """What a period cost, of what, on which days, and beside the one before."""
    now, before = asked.now, asked.before
    parts = [*_parts(now.runs), sum(now.idle.values())]
    unit = unit_of(now.total)
    compute, invocations, egress, retries, waiting, idle = in_dollars(parts, unit)
    (total,), (earlier,) = in_dollars([now.total], unit), in_dollars([before.total], unit)
    days = sorted(now.days)
    return {
        **_span(asked.period, now),
        "total_cost": total,
        "compute_cost": compute,
        "storage_cost": 0.0,
        "network_cost": egress,
        "execution_count": now.runs.runs,
        "avg_cost_per_execution": _average(now.runs),
        "breakdown": dict(
            zip(
                (*PARTS, IDLE),
                (compute, invocations, egress, retries, waiting, idle),
                strict=True,
            )
        ),
        "trend": {
            "previous_period": asked.period.before.name,
            "previous_cost": earlier,
            "change": in_dollars([now.total - before.total], unit)[0],
            "change_percent": round(100 * (now.total / before.total - 1), 1)
            if before.total
            else None,
            "days": [
                {"date": written(day), "cost": cost}
                for day, cost in zip(
                    days, in_dollars([now.days[day] for day in days], unit), strict=True
                )
            ],
        },
        "unpriced_jobs": len(now.unpriced),
        "unpriced_executions": sum(now.unpriced.values()),
    }


def why(asked: Asked, most: int) -> Document:
    """What makes a period dearer or cheaper than the one before: the largest reasons first."""
    found = reasons(asked.now, asked.before)
    whole = asked.now.total - asked.before.total
    unit = unit_of(max(asked.now.total, asked.before.total))
    rest = sum(one.difference for one in found[most:])
    differences = in_dollars([one.difference for one in found[:most]] + [rest], unit)
    return {
        **_span(asked.period, asked.now),
        "previous_period": asked.period.before.name,
        "previous_cost": in_dollars([asked.before.total], unit)[0],
        "total_cost": in_dollars([asked.now.total], unit)[0],
        "change": in_dollars([whole], unit)[0],
        "reasons": [
            _reason(one, difference, unit)
            for one, difference in zip(found, differences[:-1], strict=False)
        ],
        "others": {"count": len(found[most:]), "change": differences[-1]},
    }


def report_of(seen: Seen, job: Job, text: str, zone: str, now: Instant) -> Document:
    """The costs of a job in a period so far; for a workflow, with the runs that it started."""
    period = period_of(text, zone, now)
    until = max(period.since, min(period.until, now))
    found = ledger(seen.history, period.since, until, zone, seen.rates, services(), jobs=[job.id])
    found.jobs = spent_by_steps(seen, [job], found).jobs | found.jobs
    sums, unit = found.runs, unit_of(found.total)
    total = in_dollars([found.total], unit)[0]
    return {
        **_span(period, found),
        "job_id": job.id,
        "job_name": job.name,
        "namespace": job.namespace,
        "total_cost": total,
        "execution_count": sums.runs,
        "avg_cost_per_execution": _average(sums),
        "breakdown": dict(zip(PARTS, in_dollars(_parts(sums), unit, total), strict=True)),
    }


def cost_of(seen: Seen, run: Document) -> Document:
    """What an execution cost, which the history gave."""
    at = from_datetime(datetime.fromisoformat(run["completed_at"]))
    ran = [
        one
        for one in ran_in(seen.history, at, at + 1, [run["job_id"]])
        if (one.job_id, one.version) == (run["job_id"], run["job_version"])
    ]
    found, _, _ = priced(ran, seen.rates, services(), written(at // DAY_US))
    prices = [*found.values()]
    charges = {key: alone(one) for key, one in found.items()}
    costs = sums_of(seen.history, at, at + 1, 0, charges, executions=[run["id"]])
    sums = total_of(costs.jobs.values())
    parts, total = _parts(sums), in_dollars([sums.total], FINE)[0]
    return {
        "execution_id": run["id"],
        "job_id": run["job_id"],
        "job_name": run["job_name"],
        "currency": CURRENCY,
        "total_cost": total if prices else None,
        "rate": prices[0].rate.name if prices else "",
        "breakdown": dict(zip(PARTS, in_dollars(parts, FINE, total), strict=True)),
    }


def _reason(one: Reason, difference: float, unit: int) -> Document:
    amounts = in_dollars([cause.amount for cause in one.causes], unit, difference)
    return {
        "job_id": one.job_id,
        "job_name": one.name,
        "namespace": one.namespace,
        "previous_cost": in_dollars([one.before], unit)[0],
        "cost": in_dollars([one.now], unit)[0],
        "change": difference,
        "words": ", ".join(cause.words for cause in one.causes if abs(cause.amount) * 2 >= unit)
        or one.causes[0].words,
        "causes": [
            {"kind": cause.kind, "change": amount, "words": cause.words}
            for cause, amount in zip(one.causes, amounts, strict=True)
        ],
    }


def chargeback(view: View, period: Period, now: Ledger, group_by: str) -> Document:
    """What each group cost; together they are the whole, to the last unit.

    Raises:
        InvalidDocument: nothing is grouped so.
    """
    groups = now.by(_group(view, now, group_by))
    names = sorted(groups, key=lambda name: (-groups[name].total, name))
    idle = sorted(now.idle) if now.idle else []
    unit = unit_of(now.total)
    amounts = [groups[name].total for name in names] + [now.idle[name] for name in idle]
    shown = in_dollars(amounts, unit)
    entries: list[Document] = [
        {
            "name": name,
            "cost": cost,
            "percentage": _percent(groups[name].total, now.total),
            "execution_count": groups[name].runs,
            "breakdown": dict(
                zip(PARTS, in_dollars(_parts(groups[name]), unit, cost), strict=True)
            ),
        }
        for name, cost in zip(names, shown, strict=False)
    ]
    entries += [
        {
            "name": f"machines without work: {name}",
            "cost": cost,
            "percentage": _percent(now.idle[name], now.total),
            "execution_count": 0,
            "breakdown": {IDLE: cost},
        }
        for name, cost in zip(idle, shown[len(names) :], strict=True)
    ]
    entries.sort(key=lambda one: -one["cost"])
    return {
        **_span(period, now),
        "group_by": group_by,
        "total_cost": in_dollars([now.total], unit)[0],
        "entries": entries,
    }


def _group(view: View, found: Ledger, text: str) -> Callable[[Ran], str]:
    if text.startswith(("tag:", "label:")):
        tag = text.partition(":")[2]
        return lambda ran: ran.tags.get(tag, "")
    if text == "team":
        teams = teams_of(view)
        return lambda ran: teams.get(ran.namespace, "")
    by: dict[str, Callable[[Ran], str]] = {
        "job": lambda ran: f"{ran.namespace}/{ran.name}",
        "namespace": lambda ran: ran.namespace,
        "target": lambda ran: urlsplit(ran.url).netloc.rpartition("@")[2] or ran.url,
        "rate": lambda ran: found.prices[ran.job_id, ran.version].rate.name,
    }
    if text not in by:
        hint = f"one of {', '.join(GROUPS)}, or tag:KEY"
        raise InvalidDocument([Problem("group_by", f"{text[:40]!r} is none", hint)])
    return by[text]


def teams_of(view: View) -> dict[str, str]:
    """The team of each namespace: its owner, or else the first that works in it."""
    found: dict[str, str] = {}
    for team in view.resources("team"):
        for name in TeamSpec.model_validate(team.body).namespaces:
            found.setdefault(name, team.name)
    for one in view.resources("namespace"):
        if owner := one.body.get("owner"):
            found[one.name] = owner
    return found


def _parts(sums: Sums) -> list[int]:
    return [getattr(sums, name) for name in PARTS]


def _average(sums: Sums) -> float:
    return sums.total / sums.runs / DOLLAR if sums.runs else 0.0


def _percent(part: int, whole: int) -> float:
    return round(100 * part / whole, 1) if whole else 0.0


def _span(period: Period, found: Ledger) -> Document:
    return {
        "period": period.name,
        "timezone": period.zone,
        "start_date": rfc3339(found.since),
        "end_date": rfc3339(found.until),
        "currency": CURRENCY,
    }
