"""Where budgets stand: what is spent, and on which day they will be exceeded."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import Final, NamedTuple

from analytics.charts.units import dollars
from analytics.cost.ledger import Ledger, total_of
from analytics.cost.money import DOLLAR, exact, in_dollars, unit_of
from analytics.cost.outlook import Outlook, coming_costs, outlook, usual_costs
from analytics.cost.periods import Period, period_of, written
from app.notify.alerts import OF_COSTS
from app.workbench.costs import CURRENCY, Seen, spent, spent_by_steps, teams_of
from engine.core.clock import rfc3339
from engine.core.ids import Instant
from engine.model.job import Document
from engine.model.kinds.budget import AMOUNT_MIN, BudgetSpec
from engine.model.resource import Resource
from engine.timing.local_days import DAY_US

LEARNED_US: Final = 28 * DAY_US
"""What runs cost is learned from as long a past."""


class Standing(NamedTuple):
    """A budget in the period that is under way."""

    name: str
    spec: BudgetSpec
    period: Period
    outlook: Outlook

    @property
    def amount(self) -> int:
        """What may be spent, in 10^-15 dollars."""
        return int(exact(self.spec.amount) * DOLLAR)

    @property
    def percent(self) -> float:
        """How much of it is spent."""
        return round(100 * self.outlook.spent / self.amount, 1)

    @property
    def exceeded_on(self) -> str | None:
        """The day on which it is, or will be, exceeded."""
        day = self.outlook.exceeded_on
        return None if day is None else written(day)

    @property
    def state(self) -> str:
        """In one word."""
        if self.outlook.spent > self.amount:
            return "exceeded"
        if self.outlook.exceeded_on is not None:
            return "will be exceeded"
        return "nearly spent" if self.percent >= self.spec.alert_at else "kept"

    @property
    def words(self) -> str:
        """One sentence without a full stop."""
        used = in_dollars([self.outlook.spent], unit_of(self.outlook.spent))[0]
        said = f"{dollars(used)} of {dollars(self.spec.amount)} are spent in {self.period.name}"
        if self.state == "exceeded":
            return f"{said}: it is exceeded"
        if self.exceeded_on:
            return f"{said}, and it will be exceeded on {self.exceeded_on}"
        return said


class BudgetEvaluator:
    """Evaluates budgets at one instant, reading the costs of each period only once."""

    def __init__(self, seen: Seen, now: Instant):
        self._seen = seen
        self._now = now
        self._past = spent(seen, now - LEARNED_US, now, "UTC")
        self._ledgers: dict[Period, Ledger] = {}

    def evaluate(self, budget: Resource) -> Standing:
        """How much of a budget is spent, and how much will be."""
        # Earlier releases accepted and stored smaller amounts.
        amount = max(budget.body["amount"], AMOUNT_MIN)
        spec = BudgetSpec.model_validate(budget.body | {"amount": amount})
        period = period_of(spec.period, spec.timezone, self._now)
        if period not in self._ledgers:
            self._ledgers[period] = spent(self._seen, period.since, self._now, spec.timezone)
        forecast = _outlook(self._seen, spec, period, self._ledgers[period], self._past)
        return Standing(budget.name, spec, period, forecast)


def standings(seen: Seen, now: Instant) -> Iterator[Standing]:
    """Each budget as it stands; `seen` has all runs, whoever asks."""
    budgets = seen.view.resources("budget")
    if budgets and seen.rates:
        yield from map(BudgetEvaluator(seen, now).evaluate, budgets)


def _outlook(seen: Seen, spec: BudgetSpec, period: Period, now: Ledger, past: Ledger) -> Outlook:
    view, teams = seen.view, teams_of(seen.view)
    jobs = [
        job
        for job in view.jobs()
        if spec.covers(
            job.id, f"{job.namespace}/{job.name}", job.spec.tags, teams.get(job.namespace, "")
        )
    ]
    usual = usual_costs(past, with_machines=not spec.is_about_all)
    coming = defaultdict(
        int, coming_costs(jobs, usual, view.fires, now.until, period.until, spec.timezone)
    )
    amount = int(exact(spec.amount) * DOLLAR)
    if spec.is_about_all:
        machines = _machines(seen)
        for day, begin, end in period.days(now.until):
            coming[day] += machines * (end - begin) // DAY_US
        return outlook(amount, now.days, coming)
    selected = {
        key: sums
        for key, sums in now.jobs.items()
        if spec.covers(
            now.ran[key].job_id,
            f"{now.ran[key].namespace}/{now.ran[key].name}",
            now.ran[key].tags,
            teams.get(now.ran[key].namespace, ""),
        )
    }
    # A job that the budget selects itself counts with all its runs, and only once.
    total = total_of((spent_by_steps(seen, jobs, now).jobs | selected).values()).total
    return outlook(amount, {period.day_of(now.until): total}, coming)


def _machines(seen: Seen) -> int:
    """What the machines of all rates cost in 24 hours."""
    hours = (
        exact(one.spec.machine_hour) * one.spec.machines
        for one in seen.rates
        if one.spec.machine_hour is not None
    )
    return int(sum(hours) * 24 * DOLLAR)


def budget_document(one: Standing) -> Document:
    """A budget as answers show it."""
    spec, unit = one.spec, unit_of(one.amount)
    used, expected = (in_dollars([cost], unit)[0] for cost in one.outlook[:2])
    return {
        "id": one.name,
        "name": one.name,
        "amount": spec.amount,
        "currency": CURRENCY,
        "period": spec.period,
        "start_date": rfc3339(one.period.since),
        "end_date": rfc3339(one.period.until),
        "current_spend": used,
        "percent_used": one.percent,
        "forecast_spend": expected,
        "exceeded_on": one.exceeded_on,
        "state": one.state,
        "words": one.words,
        "filters": {
            "job_ids": [*spec.jobs],
            "namespaces": [*spec.namespaces],
            "teams": [*spec.teams],
            "labels": [*spec.tags],
        },
    }


def alerts_of(seen: Seen, now: Instant) -> list[Document]:
    """What was reported of budgets and lasts, with where they stand."""
    known = {one.name: one for one in standings(seen, now)}
    found: dict[str, Document] = {}
    for incident in seen.view.incidents():
        name = incident.key.rpartition(f":{OF_COSTS}")[2]
        if not incident.is_open or f":{OF_COSTS}" not in incident.key or name not in known:
            continue
        about = budget_document(known[name])
        found[name] = {  # each rule has an incident of its own
            "id": incident.id,
            "budget_id": name,
            "budget_name": name,
            "threshold_percent": float(known[name].spec.alert_at),
            "current_spend": about["current_spend"],
            "budget_amount": about["amount"],
            "percent_used": about["percent_used"],
            "message": incident.cause,
            "triggered_at": rfc3339(incident.opened_us),
            "acknowledged": bool(incident.acknowledged_us),
        }
    return sorted(found.values(), key=lambda one: str(one["triggered_at"]), reverse=True)
