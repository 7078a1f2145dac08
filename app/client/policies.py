"""Client methods for policy previews, the built-in policies and policy exceptions."""

from __future__ import annotations

from app.client.transport import Json, Transport


class PolicyCalls(Transport):
    """Policy-specific API calls. Use `resources("policies")` for the policy documents."""

    def preview_policy(self, document: Json) -> Json:
        """Preview a policy's effect on existing jobs and flag odd rules, without saving it."""
        return self._write("POST", "/api/v1/policies/-/preview", document)

    def policy_library(self) -> list[Json]:
        """List the built-in policies, as documents that can be saved."""
        policies: list[Json] = self._get("/api/v1/policies/-/library")["policies"]
        return policies

    def approve_exception(self, ref: str, *, idempotency_key: str | None = None) -> Json:
        """Approve a policy exception, so that it applies until it expires."""
        return self._write("POST", f"/api/v1/exceptions/{ref}/-/approve", key=idempotency_key)
