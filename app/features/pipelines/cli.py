"""The command `chronosctl try`, which runs a file's jobs on this machine."""

from __future__ import annotations

from datetime import date
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Annotated, Any

import typer

from app.cli.code import pack_locally
from app.cli.documents import document_files, read_files
from app.cli.run_inputs import inputs_of
from app.cli.session import WRONG_USAGE, print_notice, refuse
from app.cli.times import DATE
from app.client.code_packing import commands_in
from app.features.pipelines.local_secrets import supplied_secrets
from app.features.pipelines.options import Results, Secrets
from app.features.pipelines.results_folder import results_root
from app.features.pipelines.trial import CommandFailed, JobTrial
from app.features.pipelines.trial_jobs import TrialJob, trial_jobs
from engine.core.clock import SystemClock
from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.declared_inputs import declarations_in


def try_file(
    file: Annotated[Path, typer.Argument(help="A pipeline's Python file, or job documents.")],
    day: Annotated[
        str, typer.Option("--date", help="The date to run. By default, the latest.", **DATE)
    ] = "",
    assignments: Annotated[
        list[str] | None, typer.Option("--input", metavar="NAME=VALUE", help="Set an input.")
    ] = None,
    secrets: Secrets = None,
    to: Results = None,
) -> None:
    """Run a pipeline or a file of commands on this machine, without a node.

    The commands really run, as you, and without their sandbox, timeout or retries.
    """
    chosen_day = date.fromisoformat(day) if day else None
    try:
        if not (jobs := [*trial_jobs(read_files([file])).values()]):
            refuse(f"{file} has no job", WRONG_USAGE)
        root = results_root(file if file.is_dir() else file.parent, to)
        chosen_day = chosen_day or jobs[0].dates.date_of(SystemClock().now_us())
        _try_jobs(jobs, chosen_day, assignments or [], secrets or [], root)
    except InvalidDocument as error:
        refuse("\n".join(map(str, error.problems)), WRONG_USAGE)
    except OSError as error:
        refuse(f"{error.filename} cannot be written: {error.strerror}")


def _try_jobs(
    jobs: list[TrialJob], day: date, assignments: list[str], secret_options: list[str], root: Path
) -> None:
    needed = (name for job in jobs for part in job.spec.parts for name in part.secrets)
    secrets, inputs = supplied_secrets(needed, secret_options), _chosen_inputs(jobs, assignments)
    documents = document_files(job.entry for job in jobs)
    outputs: dict[str, Any] = {}
    for job in jobs:
        with TemporaryDirectory() as scratch:
            archive = None
            if folder := job.code_folder:
                archive = Path(scratch, "code.tar")
                pack_locally(folder, commands_in(job.entry.document), archive, documents=documents)
            trial = JobTrial(job, day, root, archive, secrets)
            try:
                trial.run(inputs, outputs)
            except CommandFailed:
                refuse(f"{job.spec.name} has failed for {day}; its files are in {trial.folder}")
        outputs[job.spec.name] = {"outputs": trial.outputs}
        print_notice(f"{job.spec.name} has succeeded for {day}; its files are in {trial.folder}")


def _chosen_inputs(jobs: list[TrialJob], assignments: list[str]) -> dict[str, Any]:
    declared = [each for job in jobs for each in declarations_in(job.entry.document)]
    inputs = inputs_of(assignments, lambda: {"inputs": declared})
    for name in inputs.keys() - {each["name"] for each in declared}:
        raise InvalidDocument([Problem("--input", f"no job has the input {name}")])
    return inputs
