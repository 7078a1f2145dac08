"""Plans imports without a node, and runs the commands that they produce."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from app.features.imports.importers.files import ImportFile
from app.features.imports.importers.importer import ImportOptions, importers
from app.features.imports.importers.placement import JobPlacement
from app.features.imports.importers.report import (
    ExistingJobs,
    ImportItem,
    plan_import,
    read_source_jobs,
)
from engine.model.jobs.document import parse_job
from engine.model.jobs.job import Job
from engine.model.jobs.success_condition import condition_error
from engine.model.runs.execution import WholeResponse

DATA = Path(__file__).parents[2] / "data" / "imports"
NOW = 1_800_000_000_000_000


def plan(system: str, export: Any, existing: Sequence[Job] = ()) -> list[ImportItem]:
    """Return the items of an export, which is given as text or as a JSON value."""
    text = export if isinstance(export, str) else json.dumps(export)
    options = ImportOptions(place=JobPlacement(is_here=True))
    jobs = read_source_jobs(importers.get(system), [ImportFile("file", text.encode())], options)
    present = ExistingJobs(jobs=existing)
    return plan_import(system, jobs, namespace="default", enabled=True, present=present, now=NOW)


def document_of(item: ImportItem) -> dict[str, Any]:
    """Return the job of an item that must not have been refused."""
    assert item.document is not None, item.source_job.reason
    return item.document


def accepts_body(item: ImportItem, body: str) -> bool:
    """Return whether a response with this body meets the success condition of an item's job."""
    spec, _ = parse_job(document_of(item))
    return not condition_error(spec, 200, WholeResponse(body=body))


def run_command(item: ImportItem, **secrets: str) -> tuple[int, str]:
    """Run an item's command, and return its exit status and output."""
    command = document_of(item)["dispatch"]["command"]
    env = {"PATH": f"{Path(sys.executable).parent}:{os.defpath}"} | command.get("env", {}) | secrets
    result = subprocess.run(
        [command.get("shell", "/bin/sh"), "-c", command["run"]],
        env=env,
        input=command.get("input", ""),
        capture_output=True,
        text=True,
        check=False,
    )
    return result.returncode, result.stdout
