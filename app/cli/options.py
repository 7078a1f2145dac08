"""Arguments and options that the commands of several features share."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from app.cli.conventions import JOB
from app.cli.parameter_marks import names_job

JobArgument = Annotated[
    str, typer.Argument(help="The job, by ID or as namespace/name.", callback=names_job)
]
RunArgument = Annotated[str, typer.Argument(help="ID of the run.")]
JobsInNamespace = Annotated[
    str | None, typer.Option("--namespace", "-n", help="Only jobs in this namespace.")
]
RunsInNamespace = Annotated[
    str | None, typer.Option("--namespace", "-n", help="Only runs in this namespace.")
]
RunsOfJob = Annotated[
    str | None,
    typer.Option(
        "--job", metavar=JOB, help="Only runs of this job, given by ID or as namespace/name."
    ),
]
DocumentNamespace = Annotated[
    str | None, typer.Option("--namespace", "-n", help="Namespace of the documents that name none.")
]
Wait = Annotated[
    str | None,
    typer.Option(help="Wait up to this long for the run to finish, such as 30s or 2h."),
]
DryRun = Annotated[
    bool, typer.Option("--dry-run", help="Show what would change, without changing anything.")
]
OutputFile = Annotated[
    Path | None, typer.Option("--output", "-o", help="File to write. Defaults to standard output.")
]
Yes = Annotated[bool, typer.Option("--yes", "-y", help="Do not ask for confirmation.")]
JobsOnHost = Annotated[str | None, typer.Option(help="Only the jobs that run on this host.")]
Compact = Annotated[
    bool, typer.Option("--compact", help="Only the fields that differ from their defaults.")
]
