"""Imports scheduled GitHub Actions workflows as jobs that start them through the API."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import PurePosixPath
from typing import Any, Final

from app.features.imports.importers.files import ImportFile, files_with_suffix
from app.features.imports.importers.importer import (
    Importer,
    ImportOptions,
    SourceJob,
    convert_or_refuse,
    importers,
    refused_job,
)
from app.formats.document import parse

_BRANCH: Final = "main"


def _read(files: Sequence[ImportFile], options: ImportOptions) -> Iterator[SourceJob]:
    for file in files_with_suffix(files, ".yml", ".yaml"):
        for document in parse(file.text(options.encoding), file.name, allow_ambiguous=True):
            if isinstance(document, dict) and "jobs" in document:
                name = PurePosixPath(file.name).name
                yield from convert_or_refuse(
                    name, partial(_convert_workflow, name, document, options)
                )


def _convert_workflow(
    file: str, workflow: dict[str, Any], options: ImportOptions
) -> Iterator[SourceJob]:
    """Yield one job for each schedule of a GitHub Actions workflow."""
    events = workflow.get("on")
    schedules = events.get("schedule") if isinstance(events, dict) else None
    for number, entry in enumerate(schedules or (), 1):
        name = file if number == 1 else f"{file} ({number})"
        cron = str(entry.get("cron", "")) if isinstance(entry, dict) else str(entry)
        if not isinstance(events, dict) or "workflow_dispatch" not in events:
            hint = "add workflow_dispatch under on: in the workflow file, and import it again"
            yield refused_job(name, "can only be started by GitHub's own scheduler", hint, cron)
            continue
        path = f"/actions/workflows/{file}/dispatches"
        call = {
            "connection": options.place.connection,
            "url": path,
            "method": "POST",
            "headers": {"Accept": "application/vnd.github+json"},
            "body": json.dumps({"ref": _BRANCH}),
        }
        yield SourceJob(
            name=name,
            schedule=cron,
            document={
                "name": PurePosixPath(file).stem,
                "description": str(workflow.get("name") or file),
                "schedule": cron,
                "timezone": str(entry.get("timezone") or "UTC"),
                "webhook": call,
                "concurrency": "allow",
                "missed_run_policy": "ignore",
            },
        )


importers.register("github-actions")(
    Importer(
        title="GitHub Actions",
        things="scheduled workflows",
        export=("tar -cf workflows.tar -C .github/workflows .",),
        read=_read,
        runs_by="connection",
        remarks=(
            "the connection must point to the repository: --url "
            "https://api.github.com/repos/OWNER/NAME --password prompts for a token with "
            "write access to Actions",
            (
                f"each job starts the workflow on the branch {_BRANCH}; after importing, "
                "remove schedule: from the workflow"
            ),
        ),
    )
)
