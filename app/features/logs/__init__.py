"""The logs of runs: reading, searching, copying, redacting and deleting them."""

from __future__ import annotations

from typing import TYPE_CHECKING

from app.feature import Command, Feature, Heading, Routes, Service

if TYPE_CHECKING:
    from app.node.context import NodeContext


def _has_logs(node: NodeContext) -> bool:
    reports = node.tasks.reports.values()
    is_in_use = node.dispatch.logs.is_in_use or node.dispatch.contents.is_in_use
    return is_in_use or any(report.has_logs for report in reports)


FEATURE = Feature(
    requires=("executions",),
    routes=(
        Routes(
            "api:router",
            under=(
                "/api/v1/executions/*/logs",
                "/api/v1/executions/*/output",
                "/api/v1/jobs/*/logs",
                "/api/v1/logs",
            ),
        ),
        Routes("internal_api:router", under=("/internal/logs",)),
    ),
    public_paths=("/internal/logs", "/internal/logs/piece"),
    commands=(
        Command("logs", "cli:logs", Heading.OPERATE),
        Command("run logs", "cli:logs"),
    ),
    alarms="alarms:alarms",
    services=(
        *(
            Service(name, ref, on="every node", when=_has_logs)
            for name, ref in (
                ("log-copies", "copier:LogCopier"),
                ("log-space", "space:LogSpace"),
                ("log-maintenance", "maintenance:LogMaintenance"),
            )
        ),
        Service(
            "redactions",
            "redaction:RedactionApplier",
            on="every node",
            when=lambda node: bool(node.view.redactions()),
        ),
    ),
)
