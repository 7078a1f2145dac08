"""Client methods for the natural-language assistant. Only `carry_out_plan` writes."""

from __future__ import annotations

from typing import Any, Final

from app.client.transport import Json, Transport

ASSISTANT: Final = "/api/v1/assistant"
MODEL_PATIENCE_S: Final = 150.0
"""Timeout for assistant requests, longer than the largest allowed `assistant.timeout`."""


class AssistantCalls(Transport):
    """API calls that interpret natural language and suggest fixes for failing jobs."""

    def parse_sentence(
        self, text: str, timezone: str | None = None, namespace: str | None = None
    ) -> Json:
        """Parse a sentence into a job: `{draft, missing, message, choices, preview, plan, ...}`."""
        fields = {"input": text, "timezone": timezone, "namespace": namespace}
        return self._ask("parse", {name: value for name, value in fields.items() if value})

    def _ask(self, what: str, said: Json) -> Json:
        """Call an assistant endpoint with a long timeout, as it may use a language model."""
        return self._data(
            self._call("POST", f"{ASSISTANT}/{what}", json=said, timeout=MODEL_PATIENCE_S)
        )

    def plan_job(self, document: Json, job: str = "") -> Json:
        """Preview creating a job or, if `job` is given, applying a merge patch to that job."""
        return self._write("POST", f"{ASSISTANT}/plan", {"document": document, "job": job})

    def carry_out_plan(self, plan: Json, *, idempotency_key: str | None = None) -> Json:
        """Apply a plan and return the job. Fails if the job has changed since it was planned."""
        if plan["action"] == "create":
            return self._write("POST", "/api/v1/jobs", plan["document"], key=idempotency_key)
        return self._write(
            "PATCH",
            f"/api/v1/jobs/{plan['job_id']}",
            plan["document"],
            key=idempotency_key,
            headers={"If-Match": f'"{plan["version"]}"'},
        )

    def ask_history(self, question: str, timezone: str | None = None) -> Json:
        """Translate a question about past runs into SQL: `{sql, query, message, ...}`."""
        body = {"input": question} | ({"timezone": timezone} if timezone else {})
        return self._ask("query", body)

    def troubleshoot(self, job: str, **told: Any) -> Json:
        """Suggest fixes for a failing job.

        `told` can give the `error_message` and `status_code` of one failure.
        """
        return self._write("POST", f"{ASSISTANT}/troubleshoot", {"job_id": job, **told})

    def suggest_fix(self, problem: str) -> Json:
        """Suggest fixes for a failure that is described in natural language."""
        return self._write("POST", f"{ASSISTANT}/suggest-fix", {"problem": problem})

    def suggest_schedule(self, description: str, timezone: str | None = None) -> Json:
        """Suggest schedules at quiet times for a task described in natural language."""
        body = {"description": description} | ({"timezone": timezone} if timezone else {})
        return self._write("POST", f"{ASSISTANT}/suggest-schedule", body)
