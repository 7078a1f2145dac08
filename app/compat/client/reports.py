"""Client methods for reports on the run history."""

from __future__ import annotations

from typing import Any, Final

from .transport import Json, Transport

PATIENCE_S: Final = 70.0
"""Request timeout for reports. A node allows a report up to a minute."""


class ReportCalls(Transport):
    """API calls that generate and download reports on the run history.

    The parameters are those of the REST API: `from`, `to`, `zone`, `namespace`, `tag`, `job`, `slo`
    and, for CSV and Parquet, `table`.
    """

    def reports(self) -> Json:
        """List the available report kinds, formats and parameters."""
        return self._get("/api/v1/reports")

    def written_reports(self, job: str | None = None, limit: int = 20) -> Json:
        """List the reports that jobs have generated, newest first."""
        return self._get("/api/v1/reports/written", {"job": job, "limit": limit})

    def report(self, kind: str, params: Json) -> Json:
        """Generate a report and return it as a JSON document."""
        data: Json = self._written(f"/api/v1/reports/{kind}", params, "json").json()["data"]
        return data

    def report_bytes(self, kind: str, params: Json, form: str) -> bytes:
        """Generate a report as html, pdf or xlsx, or its tables as a zip of csv or parquet."""
        content: bytes = self._written(f"/api/v1/reports/{kind}", params, form).content
        return content

    def written_report(self, execution_id: str, form: str, table: str | None = None) -> bytes:
        """Download the report that a run generated. For JSON, this is the whole response body."""
        path = f"/api/v1/executions/{execution_id}/report"
        content: bytes = self._written(path, {"table": table}, form).content
        return content

    def _written(self, path: str, params: Json, form: str) -> Any:
        query = {name: value for name, value in params.items() if value not in (None, "")}
        return self._call("GET", path, params={**query, "format": form}, timeout=PATIENCE_S)
