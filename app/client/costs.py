"""Client methods for the cost of runs."""

from __future__ import annotations

from typing import Any

from app.client.transport import Json, Transport
from app.formats.cloud_bills import Charge


class CostCalls(Transport):
    """API calls that report the cost of runs.

    The `span` arguments are `period`, such as month or 2026-11, and `timezone`.
    """

    def cost_summary(self, **span: Any) -> Json:
        """Return the total cost of a period, with a breakdown."""
        return self._get("/api/v1/cost/summary", span)

    def cost_reasons(self, **span: Any) -> Json:
        """Explain why a period cost more or less than an equal part of the previous period."""
        return self._get("/api/v1/cost/reasons", span)

    def chargeback(self, group_by: str, **span: Any) -> Json:
        """Return costs grouped by job, team, namespace, target, rate or tag value."""
        return self._get("/api/v1/cost/chargeback", {"group_by": group_by, **span})

    def prices(self) -> list[Json]:
        """List the services in the price books."""
        services: list[Json] = self._get("/api/v1/cost/prices")["services"]
        return services

    def budget_states(self) -> list[Json]:
        """Return each budget's current spending, and when it is expected to be exceeded."""
        budgets: list[Json] = self._get("/api/v1/cost/budgets")["budgets"]
        return budgets

    def savings(self) -> list[Json]:
        """List the suggested cost savings, each with the amount it would save."""
        savings: list[Json] = self._get("/api/v1/cost/savings")["savings"]
        return savings

    def calibration(self, rate: str, charge: Charge) -> Json:
        """Compare an actual bill with the calculated cost of the runs that a `rate` prices."""
        since, until = (moment.isoformat() for moment in (charge.since, charge.until))
        params = {"rate": rate, "billed": str(charge.billed), "since": since, "until": until}
        return self._get("/api/v1/cost/calibration", params)

    def export_costs(self, **span: Any) -> bytes:
        """Export a period's costs as a CSV file in FOCUS 1.2 format."""
        return self._call("GET", "/api/v1/cost/export", params=span).content

    def execution_cost(self, identity: str) -> Json:
        """Return the cost of one run, with a breakdown."""
        return self._get(f"/api/v1/cost/executions/{identity}")
