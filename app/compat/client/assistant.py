"""Client methods for the assistant."""

from __future__ import annotations

from typing import Any, Final

from app.client.saving import apply_plan

from .transport import Json, Transport

ASSISTANT: Final = "/api/v1/assistant"
MODEL_PATIENCE_S: Final = 150.0
"""Longer than the longest `assistant.timeout`."""


class AssistantCalls(Transport):
    def parse_sentence(
        self, text: str, timezone: str | None = None, namespace: str | None = None
    ) -> Json:
        body = {"input": text, "timezone": timezone, "namespace": namespace}
        return self._call_model("parse", {name: value for name, value in body.items() if value})

    def _call_model(self, operation: str, body: Json) -> Json:
        return self._data(
            self._call("POST", f"{ASSISTANT}/{operation}", json=body, timeout=MODEL_PATIENCE_S)
        )

    def plan_job(self, document: Json, job: str = "") -> Json:
        return self._write("POST", f"{ASSISTANT}/plan", {"document": document, "job": job})

    def carry_out_plan(self, plan: Json, *, idempotency_key: str | None = None) -> Json:
        """Create or change a job as planned. Fails if the job has changed since."""
        return dict(apply_plan(self._api, plan, idempotency_key=idempotency_key))

    def ask_history(self, question: str, timezone: str | None = None) -> Json:
        body = {"input": question} | ({"timezone": timezone} if timezone else {})
        return self._call_model("query", body)

    def troubleshoot(self, job: str, **told: Any) -> Json:
        return self._write("POST", f"{ASSISTANT}/troubleshoot", {"job_id": job, **told})

    def suggest_fix(self, problem: str) -> Json:
        return self._write("POST", f"{ASSISTANT}/suggest-fix", {"problem": problem})

    def suggest_schedule(self, description: str, timezone: str | None = None) -> Json:
        body = {"description": description} | ({"timezone": timezone} if timezone else {})
        return self._write("POST", f"{ASSISTANT}/suggest-schedule", body)
