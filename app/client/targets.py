"""Client methods for the health of job targets and their circuit breakers."""

from __future__ import annotations

from app.client.transport import Json, Transport


class TargetCalls(Transport):
    """API calls for the health of job targets and their circuit breakers."""

    def use_of_targets(self, target: str = "") -> list[Json]:
        """List the recently called targets, or one target with all the jobs that call it."""
        params = {"target": target} if target else {}
        targets: list[Json] = self._get("/api/v1/targets/-/usage", params)["targets"]
        return targets

    def switch_target(
        self, action: str, document: Json, *, idempotency_key: str | None = None
    ) -> Json:
        """Open a target's circuit breaker so that runs wait, or close it so that they are sent.

        `action` is `open` or `close`. `SwitchRequest` describes the document.
        """
        path = f"/api/v1/targets/-/{action}"
        return self._write("POST", path, document, key=idempotency_key)
