"""Client methods for targets and their circuit breakers."""

from __future__ import annotations

from .transport import Json, Transport


class TargetCalls(Transport):
    def use_of_targets(self, target: str = "") -> list[Json]:
        params = {"target": target} if target else {}
        return list(self._get("/api/v1/targets/-/usage", params)["targets"])

    def switch_target(
        self, action: str, document: Json, *, idempotency_key: str | None = None
    ) -> Json:
        """Apply the action `open` or `close` to a target's circuit breaker."""
        path = f"/api/v1/targets/-/{action}"
        return self._write("POST", path, document, key=idempotency_key)
