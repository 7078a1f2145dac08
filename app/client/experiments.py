"""Client methods for chaos experiments."""

from __future__ import annotations

from app.client.transport import Json, Transport


class ExperimentCalls(Transport):
    """API calls that start, stop and inspect chaos experiments."""

    def experiment_states(self) -> list[Json]:
        """Return the result of every chaos experiment's latest run."""
        experiments: list[Json] = self._get("/api/v1/experiments/-/status")["experiments"]
        return experiments

    def experiment_status(self, ref: str) -> Json:
        """Return the result of a chaos experiment's latest run."""
        return self._get(f"/api/v1/experiments/{ref}/-/status")

    def experiment_timeline(self, ref: str) -> Json:
        """Return job outcomes over time, before and during a chaos experiment's latest run."""
        return self._get(f"/api/v1/experiments/{ref}/-/timeline")

    def run_experiment(self, ref: str, *, idempotency_key: str | None = None) -> Json:
        """Start a chaos experiment."""
        return self._write("POST", f"/api/v1/experiments/{ref}/-/run", {}, key=idempotency_key)

    def stop_experiment(self, ref: str = "", *, idempotency_key: str | None = None) -> Json:
        """Stop a chaos experiment, or all of them if `ref` is empty."""
        path = f"/api/v1/experiments/{ref}/-/stop" if ref else "/api/v1/experiments/-/stop-all"
        return self._write("POST", path, {}, key=idempotency_key)
