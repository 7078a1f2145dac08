"""Client methods for policies and policy exceptions."""

from __future__ import annotations

from .transport import Json, Transport


class PolicyCalls(Transport):
    def preview_policy(self, document: Json) -> Json:
        return self._write("POST", "/api/v1/policies/-/preview", document)

    def policy_library(self) -> list[Json]:
        return list(self._get("/api/v1/policies/-/library")["policies"])

    def approve_exception(self, ref: str, *, idempotency_key: str | None = None) -> Json:
        return self._write("POST", f"/api/v1/exceptions/{ref}/-/approve", key=idempotency_key)
