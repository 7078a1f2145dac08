"""Client methods for compliance frameworks and the status of their controls."""

from __future__ import annotations

from app.client.transport import Json, Transport


class ComplianceCalls(Transport):
    """API calls for compliance frameworks and their controls."""

    def frameworks(self) -> list[Json]:
        """List the compliance frameworks, each with its number of controls per status."""
        frameworks: list[Json] = self._get("/api/v1/compliance")["frameworks"]
        return frameworks

    def framework(self, name: str) -> Json:
        """Return a compliance framework with its controls and their evidence."""
        return self._get(f"/api/v1/compliance/{name}")

    def compliance_report(self, name: str, format: str) -> bytes:  # named after the API parameter
        """Download a compliance framework's report as a file in the given format."""
        return self._call("GET", f"/api/v1/compliance/{name}", params={"format": format}).content


def status_label(control: Json) -> str:
    """Format a compliance control's status for display.

    Older nodes do not report `needs_manual_evidence`.
    """
    suffix = ", needs manual evidence" if control.get("needs_manual_evidence") else ""
    return f"{control['status']}{suffix}"


def totals(result: Json) -> str:
    """Summarize how many of a compliance framework's controls are in each status.

    >>> totals({"passed": 7, "failed": 1, "unknown": 4, "manual": 3})
    '7 passed, 1 failed, 4 unknown (3 needing manual evidence)'
    """
    counts = ", ".join(f"{result[status]} {status}" for status in ("passed", "failed", "unknown"))
    manual = result.get("manual")
    return f"{counts} ({manual} needing manual evidence)" if manual else counts
