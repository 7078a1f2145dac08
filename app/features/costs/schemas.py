"""API models for the costs of runs, budgets and savings."""

from __future__ import annotations

from typing import Annotated, NotRequired

from pydantic import Field

from app.api.envelope import JobIdentity, ResponseModel


class CostSpan(ResponseModel):
    """The period that a cost report covers. A current period covers only its elapsed part."""

    period: str
    timezone: str
    start_date: str
    end_date: str
    currency: str


class CostBreakdown(ResponseModel):
    """The components of a cost, which add up to its total."""

    compute: NotRequired[Annotated[float, Field(default=0)]]
    """Compute cost of each run's final attempt."""
    invocations: NotRequired[Annotated[float, Field(default=0)]]
    egress: NotRequired[Annotated[float, Field(default=0)]]
    retries: NotRequired[Annotated[float, Field(default=0)]]
    """Total cost of the attempts before each run's final attempt."""
    waiting: NotRequired[Annotated[float, Field(default=0)]]
    """Cost of the time that runs spent queued or waiting for a retry."""
    idle: NotRequired[Annotated[float, Field(default=0)]]
    """Cost of machines that were paid for but had no work."""


class CostOfDay(ResponseModel):
    """The total cost of one day."""

    date: str
    cost: float


class CostTrend(ResponseModel):
    """A period's cost compared with an equally long part of the previous period."""

    previous_period: str
    previous_cost: float
    change: float
    change_percent: float | None
    days: list[CostOfDay]


class CostSummary(CostSpan):
    """The total cost of a period.

    Amounts are rounded to the cent, or to a millionth of a dollar if they are below one dollar.
    """

    total_cost: float
    compute_cost: float
    storage_cost: float
    network_cost: float
    execution_count: int
    avg_cost_per_execution: float
    breakdown: CostBreakdown
    trend: CostTrend
    unpriced_jobs: int
    """Number of jobs that ran but have no price (`rate`) defined."""
    unpriced_executions: int
    """Number of runs of jobs that have no price (`rate`) defined."""
    notice: NotRequired[Annotated[str, Field(default="")]]
    """A warning if runs of this period or the previous one are only in cold storage."""


class ExecutionCost(ResponseModel):
    """The cost of one run.

    Its share of machine costs is calculated as if it were the only run on that day.
    """

    execution_id: str
    job_id: str
    job_name: str
    currency: str
    total_cost: float | None
    """Total cost of the run. Null if no price (`rate`) applies to its job."""
    rate: str
    breakdown: CostBreakdown


class JobCost(CostSpan, JobIdentity):
    """The cost of one job in a period."""

    total_cost: float
    execution_count: int
    avg_cost_per_execution: float
    breakdown: CostBreakdown


class CostCause(ResponseModel):
    """One cause of a change in a job's cost."""

    kind: str
    """What changed the cost: runs (their number), duration, retries, waiting, price, new (the job
    did not run before), gone (it no longer runs) or idle (unused machines).
    """
    change: float
    summary: str
    """A summary in plain English."""


class CostReason(JobIdentity):
    """One job's contribution to a change in total cost, broken down into causes."""

    previous_cost: float
    cost: float
    change: float
    summary: str
    """A summary in plain English."""
    causes: list[CostCause]


class OtherReasons(ResponseModel):
    """The number and combined cost change of the jobs that are not listed individually."""

    count: int
    change: float


class CostReasons(CostSpan):
    """Why a period cost more or less than an equally long part of the previous period."""

    previous_period: str
    previous_cost: float
    total_cost: float
    change: float
    reasons: list[CostReason]
    others: OtherReasons


class ChargebackEntry(ResponseModel):
    """The cost of one group of jobs in a chargeback report."""

    name: str
    cost: float
    percentage: float
    execution_count: int
    breakdown: CostBreakdown


class ChargebackReport(CostSpan):
    """A period's cost broken down by group of jobs. The entries add up to the total."""

    group_by: str
    total_cost: float
    entries: list[ChargebackEntry]
    notice: NotRequired[Annotated[str, Field(default="")]]
    """A warning if runs that the result should cover are only in cold storage."""


class PublishedPrice(ResponseModel):
    """A cloud provider's published price for one unit, in US dollars."""

    usd: float
    source: str
    read: str
    """The date on which the price was read from its source."""


class PricedService(ResponseModel):
    """A cloud service in the built-in price list, which `rate` resources can refer to."""

    name: str
    title: str
    since: str
    prices: dict[str, PublishedPrice]
    """Prices for call, cpu_second, gib_second and gb_out, where the service charges for them."""


class PriceBooks(ResponseModel):
    """All cloud services in the built-in price list."""

    services: list[PricedService]
    total: int


class AttributionFilters(ResponseModel):
    """Filters that select the jobs of a budget. Without filters, all jobs count."""

    job_ids: list[str]
    namespaces: list[str]
    teams: list[str]
    labels: list[str]


class BudgetState(ResponseModel):
    """The state of a budget in its current period."""

    id: str
    name: str
    amount: float
    currency: str
    period: str
    start_date: str
    end_date: str
    current_spend: float
    percent_used: float
    forecast_spend: float
    """Predicted spending at the end of the period."""
    exceeded_on: str | None
    """The day on which the budget was, or is predicted to be, exceeded."""
    state: str
    """State of the budget: kept (within budget), nearly spent, will be exceeded or exceeded."""
    summary: str
    """A summary in plain English."""
    filters: AttributionFilters


class BudgetStates(ResponseModel):
    """The state of all budgets."""

    budgets: list[BudgetState]
    total: int


class Saving(ResponseModel):
    """A recommendation for reducing a job's cost."""

    kind: str
    """Type of saving: retries (retry less often), slot (run at a faster time of day), size (lower
    the memory limit) or needless (disable a job that always fails).
    """
    job_id: str
    job_name: str
    namespace: str
    saves: float
    """The amount that the recommendation would have saved in the analyzed days."""
    summary: str
    """A summary in plain English."""
    tested: str
    """How the recommendation performed on past runs that were not used to derive it."""


class Savings(ResponseModel):
    """Cost-saving recommendations, sorted by the amount saved."""

    currency: str
    days: int
    savings: list[Saving]
    total: int


class AttributionAlert(ResponseModel):
    """An alert about a budget. `id` is the ID of the corresponding incident."""

    id: str
    budget_id: str
    budget_name: str
    threshold_percent: float
    current_spend: float
    budget_amount: float
    percent_used: float
    message: str
    triggered_at: str
    acknowledged: bool


class CostAlerts(ResponseModel):
    """The active budget alerts, newest first."""

    alerts: list[AttributionAlert]
    total: int


class Calibration(ResponseModel):
    """A comparison of an actual bill with the cost that Chronos computed from a price."""

    rate: str
    start_date: str
    end_date: str
    currency: str
    billed_cost: float
    computed_cost: float
    """The cost that Chronos computed, excluding the cost of waiting."""
    execution_count: int
    discount: float
    """The discount currently set on the price (`rate`), in percent."""
    suggested_discount: float | None
    """The discount that would make the computed cost match the bill. Null if they already match or
    no discount would be enough.
    """
    summary: str
    """A summary in plain English."""
