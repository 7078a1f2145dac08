"""The code that jobs bring, and the files that runs leave."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from app.feature import Command, Feature, Routes, Service

if TYPE_CHECKING:
    from app.node.context import NodeContext


def _has_content(node: NodeContext) -> bool:
    """A node that has none, such as a new one, learns of it when the others have logs."""
    reports = node.tasks.reports.values()
    return node.dispatch.contents.is_in_use or any(report.has_logs for report in reports)


def _has_working_folders(node: NodeContext) -> bool:
    """An attempt whose folder could not be recorded may have left content nevertheless."""
    return node.view.has_working_folders or (node.data_dir / "working-folders").exists()


FEATURE = Feature(
    requires=("executions", "work"),
    routes=(
        Routes("api:router", under=("/api/v1/executions/*/files",)),
        Routes("results_api:router", under=("/api/v1/jobs/*/results",)),
        Routes("code_api:router", under=("/api/v1/jobs/*/code", "/api/v1/code")),
        Routes("folder_api:router", under=("/api/v1/jobs/*/folder",)),
        Routes("worker_api:router", under=("/api/v1/workers/*/attempts",)),
        Routes("internal_api:router", under=("/internal/content",)),
    ),
    public_paths=(re.compile(r"/internal/content(?:/.*)?"),),
    commands=(
        Command("run files", "cli:files"),
        Command("job code", "cli:code"),
        Command("job folder", "folder_cli:folder"),
    ),
    services=(
        Service("file-maintenance", "maintenance:Maintenance", on="every node", when=_has_content),
        Service(
            "folder-maintenance",
            "folder_maintenance:FolderMaintenance",
            on="every node",
            when=_has_working_folders,
        ),
    ),
    setup="wiring:setup",
    alarms="space_alarm:alarms",
)
