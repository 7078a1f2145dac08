"""Compliance frameworks and the status of their controls."""

from __future__ import annotations

from app.client.transport import Json, Transport


class ComplianceCalls(Transport):
    """Frameworks and their controls."""

    def frameworks(self) -> list[Json]:
        """Each framework, with the number of controls in each status."""
        found: list[Json] = self._get("/api/v1/compliance")["frameworks"]
        return found

    def framework(self, name: str) -> Json:
        """One framework with its controls and their evidence."""
        return self._get(f"/api/v1/compliance/{name}")

    def compliance_report(self, name: str, format: str) -> bytes:  # the API's word
        """The same as a file."""
        return self._call("GET", f"/api/v1/compliance/{name}", params={"format": format}).content


def status_label(control: Json) -> str:
    """The status of a control for display. Older nodes do not report `needs_manual_evidence`."""
    suffix = ", needs manual evidence" if control.get("needs_manual_evidence") else ""
    return f"{control['status']}{suffix}"


def totals(result: Json) -> str:
    """The number of a framework's controls in each status.

    >>> totals({"passed": 7, "failed": 1, "unknown": 4, "manual": 3})
    '7 passed, 1 failed, 4 unknown (3 needing manual evidence)'
    """
    counts = ", ".join(f"{result[status]} {status}" for status in ("passed", "failed", "unknown"))
    manual = result.get("manual")
    return f"{counts} ({manual} needing manual evidence)" if manual else counts
