"""Client methods for importing and exporting jobs."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from .transport import Json, Transport


class ImportCalls(Transport):
    def import_systems(self) -> Json:
        return self._get("/api/v1/imports")

    def import_jobs(
        self,
        system: str,
        data: bytes,
        *,
        dry_run: bool = False,
        idempotency_key: str | None = None,
        **options: Any,
    ) -> Json:
        query = {name: value for name, value in options.items() if value not in (None, "", False)}
        params = {name: "true" if value is True else value for name, value in query.items()}
        if dry_run:
            params["dry_run"] = "true"
        headers = {"Content-Type": "application/octet-stream"}
        if idempotency_key:
            headers["Idempotency-Key"] = idempotency_key
        path = f"/api/v1/imports/{system}"
        return self._data(self._call("POST", path, content=data, params=params, headers=headers))

    def export_jobs(
        self, form: str, namespace: str | None = None, tags: Sequence[str] = ()
    ) -> bytes:
        params = {"tag": [*tags]} | ({"namespace": namespace} if namespace else {})
        return self._call("GET", f"/api/v1/exports/{form}", params=params).content
