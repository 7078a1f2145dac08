"""Budget status: how much has been spent, and when each budget will be exceeded."""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from analytics.charts.units import dollars
from analytics.cost.ledger import Ledger, total_of
from analytics.cost.money import DOLLAR, exact_decimal, in_dollars, rounding_unit
from analytics.cost.outlook import Outlook, forecast_costs, outlook
from analytics.cost.periods import Period, day_spans, period_of
from app.features.costs.breakdown import (
    CURRENCY,
    CostSource,
    costs_between,
    teams_of,
    workflow_step_costs,
)
from app.features.costs.current_costs import CurrentCosts
from app.features.costs.expected_runs import ExpectedRuns, jobs_with_steps
from engine.core.clock import DAY_US, rfc3339
from engine.core.english import counted
from engine.core.ids import Instant
from engine.model.calendar import iso_date
from engine.model.incident_identity import Topic
from engine.model.jobs.job import Job
from engine.model.kinds.budget import AMOUNT_MIN, BudgetSpec
from engine.model.resource import Resource

if TYPE_CHECKING:
    from app.features.costs.schemas import AttributionAlert, BudgetState

COST_LOOKBACK_US: Final = 28 * DAY_US
"""How much recent history is used to estimate the cost of future runs."""


class BudgetStatus(NamedTuple):
    """The status of a budget in its current period."""

    name: str
    spec: BudgetSpec
    period: Period
    outlook: Outlook

    @property
    def amount(self) -> int:
        """The budget's spending limit, in units of 10^-15 dollars."""
        return int(exact_decimal(self.spec.amount) * DOLLAR)

    @property
    def percent(self) -> float:
        """The percentage of the budget that has been spent."""
        return round(100 * self.outlook.spent / self.amount, 1)

    @property
    def exceeded_on(self) -> str | None:
        """The date on which the budget was or will be exceeded, if any."""
        day = self.outlook.exceeded_on
        return None if day is None else iso_date(day)

    @property
    def state(self) -> str:
        """The budget's state: "exceeded", "will be exceeded", "nearly spent" or "kept"."""
        if self.outlook.spent > self.amount:
            return "exceeded"
        if self.outlook.exceeded_on is not None:
            return "will be exceeded"
        return "nearly spent" if self.percent >= self.spec.alert_at else "kept"

    @property
    def summary(self) -> str:
        """A one-sentence summary of the budget's status, without a full stop."""
        used = in_dollars([self.outlook.spent], rounding_unit(self.outlook.spent))[0]
        text = f"{dollars(used)} of {dollars(self.spec.amount)} are spent in {self.period.name}"
        if self.state == "exceeded":
            return f"{text}: the budget is exceeded"
        if self.exceeded_on:
            text += f", and it will be exceeded on {self.exceeded_on}"
        if jobs := self.outlook.shifted_jobs:
            text += f"; the forecast uses the new durations of {counted(jobs, 'job')}"
        return text


class BudgetEvaluator:
    """Evaluates budgets at one instant, reading the costs of each period only once."""

    def __init__(self, source: CostSource, now: Instant):
        self._source = source
        self._now = now
        recent = costs_between(source, now - COST_LOOKBACK_US, now, "UTC")
        self._current = CurrentCosts(source, recent)
        self._ledgers: dict[tuple[Period, Instant], Ledger] = {}
        self._expected: dict[Period, ExpectedRuns] = {}

    def evaluate(self, budget: Resource) -> BudgetStatus:
        """Return a budget's current spending and its forecast for the period."""
        # Earlier releases accepted and stored smaller amounts.
        amount = max(budget.body["amount"], AMOUNT_MIN)
        spec = BudgetSpec.model_validate(budget.body | {"amount": amount})
        period = period_of(spec.period, spec.timezone, self._now)
        costs = self._costs_until(period, self._now)
        if period not in self._expected:
            self._expected[period] = ExpectedRuns(
                self._source.view, self._current, self._now, period.until, period.zone
            )
        expected = self._expected[period]
        forecast = _forecast_spending(self._source, spec, period, costs, self._current, expected)
        status = BudgetStatus(budget.name, spec, period, forecast)
        if status.state == "exceeded" and not spec.covers_all_jobs:
            forecast = forecast._replace(exceeded_on=self._overrun_day(status))
        return status._replace(outlook=forecast)

    def _costs_until(self, period: Period, until: Instant) -> Ledger:
        if (period, until) not in self._ledgers:
            self._ledgers[period, until] = costs_between(
                self._source, period.since, until, period.zone
            )
        return self._ledgers[period, until]

    def _overrun_day(self, status: BudgetStatus) -> int:
        """Return the day on which an exceeded budget for some of the jobs was exceeded.

        A ledger has daily totals only for all jobs together, so this is a binary search of the
        totals at the end of each day.
        """
        spec, period = status.spec, status.period
        jobs = _covered_jobs(self._source, spec)
        days = day_spans(period.zone, period.since, self._now)

        def spent_until(end: Instant) -> int:
            return _covered_cost(self._source, spec, jobs, self._costs_until(period, end))

        earlier_ends = [end for _, _, end in days[:-1]]
        return days[bisect_right(earlier_ends, status.amount, key=spent_until)][0]


def budget_statuses(source: CostSource, now: Instant) -> Iterator[BudgetStatus]:
    """Yield the status of every budget. `source` must cover all runs, whoever the caller is."""
    budgets = source.view.resources("budget")
    if budgets and source.rates:
        yield from map(BudgetEvaluator(source, now).evaluate, budgets)


def _forecast_spending(
    source: CostSource,
    spec: BudgetSpec,
    period: Period,
    now: Ledger,
    current: CurrentCosts,
    expected: ExpectedRuns,
) -> Outlook:
    jobs = _covered_jobs(source, spec)
    usual = current.averages(with_machines=not spec.covers_all_jobs)
    shifted = sum(job.enabled and job.id in current.shifted_jobs for job in jobs)
    runs = expected.of({job.id for job in jobs}, usual)
    coming = defaultdict(int, forecast_costs(runs, usual, expected.days))
    amount = int(exact_decimal(spec.amount) * DOLLAR)
    if spec.covers_all_jobs:
        machines = _daily_machine_cost(source)
        for day, begin, end in period.days(now.until):
            coming[day] += machines * (end - begin) // DAY_US
        return outlook(amount, now.days, coming)._replace(shifted_jobs=shifted)
    total = _covered_cost(source, spec, jobs, now)
    return outlook(amount, {period.day_of(now.until): total}, coming)._replace(shifted_jobs=shifted)


def _covered_jobs(source: CostSource, spec: BudgetSpec) -> list[Job]:
    teams = teams_of(source.view)
    return [
        job
        for job in jobs_with_steps(source.view)
        if spec.covers(
            job.id, f"{job.namespace}/{job.name}", job.spec.tags, teams.get(job.namespace, "")
        )
    ]


def _covered_cost(source: CostSource, spec: BudgetSpec, jobs: Sequence[Job], costs: Ledger) -> int:
    """Return the part of a ledger that a budget covers, with the steps of its workflows."""
    teams = teams_of(source.view)
    selected = {
        key: costs.jobs[key]
        for key, ran in costs.ran.items()
        if spec.covers(
            ran.job_id, f"{ran.namespace}/{ran.name}", ran.tags, teams.get(ran.namespace, "")
        )
    }
    # A job that the budget selects directly is counted once, with all of its runs.
    return total_of((workflow_step_costs(source, jobs, costs).jobs | selected).values()).total


def _daily_machine_cost(source: CostSource) -> int:
    """Return the 24-hour cost of all machines that the configured prices bill by the hour."""
    hours = (
        exact_decimal(rate.spec.machine_hour) * rate.spec.machines
        for rate in source.rates
        if rate.spec.machine_hour is not None
    )
    return int(sum(hours) * 24 * DOLLAR)


def budget_document(status: BudgetStatus) -> BudgetState:
    """Return a budget's status in the format of API responses."""
    spec, unit = status.spec, rounding_unit(status.amount)
    used, expected = (in_dollars([cost], unit)[0] for cost in status.outlook[:2])
    return {
        "id": status.name,
        "name": status.name,
        "amount": spec.amount,
        "currency": CURRENCY,
        "period": spec.period,
        "start_date": rfc3339(status.period.since),
        "end_date": rfc3339(status.period.until),
        "current_spend": used,
        "percent_used": status.percent,
        "forecast_spend": expected,
        "exceeded_on": status.exceeded_on,
        "state": status.state,
        "summary": status.summary,
        "filters": {
            "job_ids": [*spec.jobs],
            "namespaces": [*spec.namespaces],
            "teams": [*spec.teams],
            "labels": [*spec.tags],
        },
    }


def budget_alerts(source: CostSource, now: Instant) -> list[AttributionAlert]:
    """Return the open budget alerts, newest first, with each budget's current spending."""
    statuses = {status.name: status for status in budget_statuses(source, now)}
    alerts: dict[str, AttributionAlert] = {}
    for incident in source.view.incidents():
        name = incident.identity.subject
        if not (incident.is_open and incident.identity.topic is Topic.COST and name in statuses):
            continue
        about = budget_document(statuses[name])
        alerts[name] = {  # each alert rule opens its own incident
            "id": incident.id,
            "budget_id": name,
            "budget_name": name,
            "threshold_percent": float(statuses[name].spec.alert_at),
            "current_spend": about["current_spend"],
            "budget_amount": about["amount"],
            "percent_used": about["percent_used"],
            "message": incident.cause,
            "triggered_at": rfc3339(incident.opened_us),
            "acknowledged": bool(incident.acknowledged_us),
        }
    return sorted(alerts.values(), key=lambda alert: alert["triggered_at"], reverse=True)
