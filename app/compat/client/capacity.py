"""Client methods for capacity plans and autoscalers."""

from __future__ import annotations

from typing import Any

from .transport import Json, Transport


class CapacityCalls(Transport):
    def capacity_plan(self, **asked: Any) -> Json:
        return self._get("/api/v1/capacity/plan", asked)

    def capacity_backtest(self, **asked: Any) -> Json:
        return self._get("/api/v1/capacity/backtest", asked)

    def scaler_states(self) -> list[Json]:
        return list(self._get("/api/v1/scalers/-/status")["scalers"])

    def scaler_status(self, ref: str) -> Json:
        return self._get(f"/api/v1/scalers/{ref}/-/status")
