"""Client methods for costs and budgets."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .transport import Json, Transport

if TYPE_CHECKING:
    from app.formats.cloud_bills import Charge


class CostCalls(Transport):
    def cost_summary(self, **span: Any) -> Json:
        return self._get("/api/v1/cost/summary", span)

    def cost_reasons(self, **span: Any) -> Json:
        return self._get("/api/v1/cost/reasons", span)

    def chargeback(self, group_by: str, **span: Any) -> Json:
        return self._get("/api/v1/cost/chargeback", {"group_by": group_by, **span})

    def prices(self) -> list[Json]:
        return list(self._get("/api/v1/cost/prices")["services"])

    def budget_states(self) -> list[Json]:
        return list(self._get("/api/v1/cost/budgets")["budgets"])

    def savings(self) -> list[Json]:
        return list(self._get("/api/v1/cost/savings")["savings"])

    def calibration(self, rate: str, charge: Charge) -> Json:
        """Compare a cloud bill with the computed cost of the runs that have this price."""
        since, until = (value.isoformat() for value in (charge.since, charge.until))
        query = {"rate": rate, "billed": str(charge.billed), "since": since, "until": until}
        return self._get("/api/v1/cost/calibration", query)

    def export_costs(self, **span: Any) -> bytes:
        return self._call("GET", "/api/v1/cost/export", params=span).content

    def execution_cost(self, identity: str) -> Json:
        return self._get(f"/api/v1/cost/executions/{identity}")
