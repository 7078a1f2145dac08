"""Client methods for importing jobs from other schedulers and exporting jobs to them."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from app.client.transport import Json, Transport


class ImportCalls(Transport):
    """API calls that import jobs from other systems and export jobs to them."""

    def import_systems(self) -> Json:
        """List the systems that jobs can be imported from, as `{systems}`."""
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
        """Create jobs from another system's export: `{created, counts, remarks, items}`.

        Args:
            system: the name of the source system, such as `kubernetes`.
            data: the exported file, or a tar archive of a directory.
            dry_run: report what would happen to each item, without creating anything.
            idempotency_key: identifies the request, so that a retry is not applied twice.
            options: the API's query parameters, such as `namespace` and `connection`.
        """
        set_options = {
            name: value for name, value in options.items() if value not in (None, "", False)
        }
        params = {name: "true" if value is True else value for name, value in set_options.items()}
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
        """Export jobs as a crontab (`crontab`) or as Kubernetes CronJobs (`kubernetes`)."""
        params = {"tag": [*tags]} | ({"namespace": namespace} if namespace else {})
        return self._call("GET", f"/api/v1/exports/{form}", params=params).content
