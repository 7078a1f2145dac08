"""Client methods for capacity planning and autoscalers."""

from __future__ import annotations

from typing import Any

from app.client.transport import Json, Transport


class CapacityCalls(Transport):
    """API calls that report how many workers are needed, and when."""

    def capacity_plan(self, **asked: Any) -> Json:
        """Return the worker capacity plan for the next day.

        Pass `scaler` to plan for an existing autoscaler, or pass individual autoscaler settings.
        """
        return self._get("/api/v1/capacity/plan", asked)

    def capacity_backtest(self, **asked: Any) -> Json:
        """Compare planned scaling with reactive scaling over the last `days` days.

        Reactive scaling follows the number of running and waiting runs. Takes the same parameters
        as `capacity_plan`.
        """
        return self._get("/api/v1/capacity/backtest", asked)

    def scaler_states(self) -> list[Json]:
        """Return the number of workers that each autoscaler requests."""
        scalers: list[Json] = self._get("/api/v1/scalers/-/status")["scalers"]
        return scalers

    def scaler_status(self, ref: str) -> Json:
        """Return the number of workers that one autoscaler requests."""
        return self._get(f"/api/v1/scalers/{ref}/-/status")
