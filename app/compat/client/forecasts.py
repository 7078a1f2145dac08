"""Client methods for forecasts and the models that produce them."""

from __future__ import annotations

from typing import Any

from .transport import Json, Transport


class ForecastCalls(Transport):
    """API calls for load, duration and risk forecasts, and for the models behind them."""

    def load_forecast(self, horizon: str | None = None) -> Json:
        """Forecast the combined load of all jobs over the next hours."""
        return self._get("/api/v1/forecasts/load", {"horizon": horizon})

    def job_forecast(self, ref: str, horizon: str | None = None) -> Json:
        """Forecast a job's load over the next hours, and the duration of its upcoming runs."""
        return self._get(f"/api/v1/jobs/{ref}/forecast", {"horizon": horizon})

    def job_risk(self, ref: str) -> Json:
        """Return the probability that a job's next run fails, is slow or is late."""
        return self._get(f"/api/v1/jobs/{ref}/risk")

    def risks(self, **filters: Any) -> Json:
        """List upcoming runs by risk; filters are `outcome`, `enabled`, `namespace`, `limit`."""
        return self._get("/api/v1/risks", filters)

    def batch_forecast(self, **span: Any) -> Json:
        """Forecast when a batch of runs will finish.

        Select the time window with `hours` and `timezone`, or with `since` and `until`. Select the
        jobs with `tag`, `namespace`, `job`, `all_day` and `disabled`. `by` sets a deadline.
        """
        return self._get("/api/v1/forecasts/batch", span)

    def models(self, **filters: Any) -> Json:
        """List the latest model cards. The filters are `kind`, `verdict`, `job` and `limit`."""
        return self._get("/api/v1/models", filters)

    def model(self, identity: str) -> Json:
        """Return a forecast model's card, with its metrics and versions."""
        return self._get(f"/api/v1/models/{identity}")

    def train_models(self, job: str | None = None, *, idempotency_key: str | None = None) -> Json:
        """Request that the leader train the forecast models for one job, or for all jobs."""
        return self._write("POST", "/api/v1/models/train", {"job": job}, key=idempotency_key)
