"""Client methods for compliance frameworks."""

from __future__ import annotations

from .transport import Json, Transport


class ComplianceCalls(Transport):
    def frameworks(self) -> list[Json]:
        return list(self._get("/api/v1/compliance")["frameworks"])

    def framework(self, name: str) -> Json:
        return self._get(f"/api/v1/compliance/{name}")

    def compliance_report(self, name: str, format: str) -> bytes:
        return self._call("GET", f"/api/v1/compliance/{name}", params={"format": format}).content
