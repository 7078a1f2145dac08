"""Plans an import of jobs without a node."""

from __future__ import annotations

from typing import Any

from app.features.imports.importers.files import unpack_files
from app.features.imports.importers.importer import ImportOptions, importers
from app.features.imports.importers.placement import JobPlacement
from app.features.imports.importers.report import (
    ExistingJobs,
    ImportItem,
    plan_import,
    read_source_jobs,
)

NOW = 1_800_000_000_000_000


def plan(system: str, export: str | bytes, name: str = "a.yml", **options: Any) -> list[ImportItem]:
    """Return the outcome of importing each item of an export. `options` are `ImportOptions`."""
    importer = importers.get(system)
    connection = "server" if importer.runs_by == "connection" else ""
    options.setdefault("place", JobPlacement(connection=connection))
    files = unpack_files(export.encode() if isinstance(export, str) else export, name)
    source_jobs = read_source_jobs(importer, files, ImportOptions(**options))
    return plan_import(
        system, source_jobs, namespace="default", enabled=False, present=ExistingJobs(), now=NOW
    )
