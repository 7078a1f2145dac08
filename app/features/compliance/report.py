"""Converts a compliance evaluation into a report that can be rendered in any format."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from analytics.reports.document import Column, Figure, Report, Section, table
from app.features.compliance.schemas import FrameworkReport
from engine.core.clock import rfc3339
from engine.core.ids import Instant

FORMS: Final = ("json", "html", "pdf", "xlsx", "csv")
COLUMNS: Final = (
    Column("control_id", "Control", "text"),
    Column("control_name", "Requirement", "text"),
    Column("status", "Status", "text"),
    Column("evidence", "Evidence", "text"),
    Column("remediation", "Remediation", "text"),
)
NEEDS_EVIDENCE: Final = "Needs manual evidence."


def report_of(result: FrameworkReport, node: str, now_us: Instant) -> Report:
    """Build the compliance report for an `Evaluation` result from this node."""
    controls: list[Mapping[str, Any]] = [
        control | {"remediation": NEEDS_EVIDENCE} if control["needs_manual_evidence"] else control
        for control in result["controls"]
    ]
    rows = [tuple(control[column.name] for column in COLUMNS) for control in controls]
    evaluated_at = rfc3339(now_us)
    scope = (
        f"Evaluated on node {node}; the settings of other nodes may differ. This report is "
        "evidence for an auditor. It is not a certification, and it does not cover the whole "
        "framework."
    )
    return Report(
        kind=result["framework"],
        title=f"{result['title']}: scheduler controls",
        summary=f"{result['passed']} of {len(rows)} controls passed. {result['edition']}.",
        since=evaluated_at,
        until=evaluated_at,
        zone="UTC",
        upto=None,
        filters={},
        figures=(
            Figure(title="Passed", value=result["passed"], unit="count"),
            Figure(title="Failed", value=result["failed"], unit="count"),
            Figure(
                title="Unknown",
                value=result["unknown"],
                unit="count",
                note=f"{result['manual']} needing manual evidence",
            ),
        ),
        sections=(
            Section(
                title="Controls",
                prose=(scope,),
                tables=(table("controls", "Controls", COLUMNS, rows),),
            ),
        ),
    )
