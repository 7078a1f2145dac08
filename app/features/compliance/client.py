"""Compliance functions that `chronosctl` and the console share."""

from __future__ import annotations

from typing import TYPE_CHECKING

from app.client.api import ApiClient

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def download_report(client: ApiClient, framework: str, form: str) -> bytes:
    """Download a compliance framework's report as a file in the given format."""
    return client.send("GET", f"/api/v1/compliance/{framework}", {"format": form}).content


def status_label(control: types.ControlResult) -> str:
    """Format a compliance control's status for display."""
    suffix = ", needs manual evidence" if control["needs_manual_evidence"] else ""
    return f"{control['status']}{suffix}"


def totals(result: types.FrameworkSummary) -> str:
    """Summarize how many of a compliance framework's controls are in each status.

    >>> totals({"passed": 7, "failed": 1, "unknown": 4, "manual": 3})
    '7 passed, 1 failed, 4 unknown (3 needing manual evidence)'
    """
    counts = f"{result['passed']} passed, {result['failed']} failed, {result['unknown']} unknown"
    manual = result.get("manual")
    return f"{counts} ({manual} needing manual evidence)" if manual else counts
