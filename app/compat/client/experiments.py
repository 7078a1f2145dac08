"""Client methods for chaos experiments."""

from __future__ import annotations

from .transport import Json, Transport


class ExperimentCalls(Transport):
    def experiment_states(self) -> list[Json]:
        return list(self._get("/api/v1/experiments/-/status")["experiments"])

    def experiment_status(self, ref: str) -> Json:
        return self._get(f"/api/v1/experiments/{ref}/-/status")

    def experiment_timeline(self, ref: str) -> Json:
        return self._get(f"/api/v1/experiments/{ref}/-/timeline")

    def run_experiment(self, ref: str, *, idempotency_key: str | None = None) -> Json:
        return self._write("POST", f"/api/v1/experiments/{ref}/-/run", {}, key=idempotency_key)

    def stop_experiment(self, ref: str = "", *, idempotency_key: str | None = None) -> Json:
        """Stop an experiment, or all of them if `ref` is empty."""
        path = f"/api/v1/experiments/{ref}/-/stop" if ref else "/api/v1/experiments/-/stop-all"
        return self._write("POST", path, {}, key=idempotency_key)
