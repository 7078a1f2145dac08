"""Client methods for workflows and their runs."""

from __future__ import annotations

from typing import Any

from .transport import Json, Transport


class WorkflowCalls(Transport):
    def workflows(self, **filters: Any) -> Json:
        return self._get("/api/v1/workflows", filters)

    def workflow(self, ref: str) -> Json:
        return self._get(f"/api/v1/workflows/{ref}")

    def create_workflow(
        self, document: Json, *, dry_run: bool = False, idempotency_key: str | None = None
    ) -> Json:
        params = {"dry_run": "true"} if dry_run else {}
        return self._write("POST", "/api/v1/workflows", document, params, key=idempotency_key)

    def update_workflow(
        self,
        ref: str,
        document: Json,
        *,
        if_match: str | None = None,
        dry_run: bool = False,
        idempotency_key: str | None = None,
    ) -> Json:
        params = {"dry_run": "true"} if dry_run else {}
        headers = {"If-Match": if_match} if if_match else {}
        path = f"/api/v1/workflows/{ref}"
        return self._write("PUT", path, document, params, key=idempotency_key, headers=headers)

    def plan_workflow(self, document: Json, *, begins: str = "", by: str = "") -> Json:
        params = {name: value for name, value in (("begins", begins), ("by", by)) if value}
        return self._write("POST", "/api/v1/workflows/plan", document, params)

    def delete_workflow(self, ref: str, *, idempotency_key: str | None = None) -> Json:
        return self._write("DELETE", f"/api/v1/workflows/{ref}", key=idempotency_key)

    def run_workflow(
        self, ref: str, inputs: Json | None = None, *, idempotency_key: str | None = None
    ) -> Json:
        body = {"inputs": inputs or {}}
        return self._write("POST", f"/api/v1/workflows/{ref}/trigger", body, key=idempotency_key)

    def workflow_runs(self, ref: str, **filters: Any) -> Json:
        return self._get(f"/api/v1/workflows/{ref}/runs", filters)

    def workflow_run(self, ref: str, run: str) -> Json:
        return self._get(f"/api/v1/workflows/{ref}/runs/{run}")

    def cancel_workflow_run(
        self, ref: str, run: str, *, idempotency_key: str | None = None
    ) -> Json:
        path = f"/api/v1/workflows/{ref}/runs/{run}/cancel"
        return self._write("POST", path, key=idempotency_key)

    def restart_workflow_run(
        self,
        ref: str,
        run: str,
        steps: list[str] | None = None,
        inputs: Json | None = None,
        *,
        idempotency_key: str | None = None,
    ) -> Json:
        body = {"from": steps or [], "inputs": inputs or {}}
        path = f"/api/v1/workflows/{ref}/runs/{run}/restart"
        return self._write("POST", path, body, key=idempotency_key)

    def answer_step(
        self,
        ref: str,
        run: str,
        step: str,
        *,
        is_approved: bool,
        note: str = "",
        idempotency_key: str | None = None,
    ) -> Json:
        """Approve or reject a step that waits for approval."""
        verb = "approve" if is_approved else "reject"
        path = f"/api/v1/workflows/{ref}/runs/{run}/nodes/{step}/{verb}"
        return self._write("POST", path, {"note": note}, key=idempotency_key)
