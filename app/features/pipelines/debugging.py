"""Runs the command of a failed run on this machine, and stops at its exception."""

from __future__ import annotations

import shlex
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import typer

from app.cli.code import pack_locally
from app.cli.session import REFUSED, WRONG_USAGE, connected, print_notice, refuse
from app.features.files.cli import run_id_of
from app.features.pipelines.local_machine import LocalCommand
from app.features.pipelines.local_secrets import supplied_secrets
from app.features.pipelines.past_run import PastRun
from app.features.pipelines.results_folder import emptied, results_root, run_and_report
from engine.files.code_archive import LOCK, open_archive
from engine.model.credentials.redaction import HIDDEN
from engine.model.credentials.references import secrets_in_options
from engine.model.runs.stack import STACK_VARIABLE


def debug_here(
    context: typer.Context,
    run: str,
    *,
    code: Path | None,
    secrets: list[str] | None,
    env: list[str] | None,
    to: Path | None,
) -> None:
    """Carry out `chronosctl run debug RUN`, whose options these are."""
    if not all("=" in assignment for assignment in env or ()):
        raise typer.BadParameter("write each variable as NAME=VALUE", param_hint="--env")
    variables = dict(assignment.split("=", 1) for assignment in env or ())
    with connected(context) as client, TemporaryDirectory() as scratch:
        past = PastRun(client, run_id_of(client, run))
        options, name = past.read_options(), past.run["job_name"]
        options["env"] = options.get("env", {}) | variables | {STACK_VARIABLE: "debug"}
        _check_nothing_is_redacted(options)
        values = supplied_secrets(secrets_in_options(options, past.run["namespace"]), secrets or [])
        archive = past.fetch_code(Path(scratch, "code.tar"))
        if code:
            archive = _pack_fix(code, options["run"], archive, Path(scratch, "fix.tar"))
        day = past.dates.date_of(past.fire_us)
        command = LocalCommand(
            namespace=past.run["namespace"],
            name=name,
            options=options,
            dates=past.dates,
            fire_us=past.fire_us,
            secrets=values,
            archive=archive,
            upstream=past.fetch_upstream(Path(scratch, "upstream")),
            left_files=past.fetch_working_folder(Path(scratch, "folder")),
            results=emptied(results_root(code or Path(), to) / name / str(day)),
        )
        if (step_of := past.run.get("step_of")) and (entry := step_of.get("index")) is not None:
            name = f"{name}[{entry}]"
        print_notice(
            f"{name} really runs on this machine for {day}, so what it writes or sends takes "
            "effect. The cluster records nothing."
        )
        result = run_and_report(command, name)
    print_notice(f"its files are in {command.results}")
    if result.error:
        raise typer.Exit(REFUSED)


def _pack_fix(folder: Path, command: str, original: Path | None, target: Path) -> Path:
    """Pack a local folder. It keeps the run's packages, unless it declares others."""
    locks = []
    if original:
        with open_archive(original) as archive:
            locks = [archive.read(LOCK)] if LOCK in archive.members else []
    pack_locally(folder.resolve(), [command], target, locks)
    return target


def _check_nothing_is_redacted(options: dict[str, Any]) -> None:
    """Refuse a command whose values the cluster does not show, as it would get asterisks."""
    if hidden := [f"{name}={value}" for name, value in options["env"].items() if HIDDEN in value]:
        hint = " ".join(f"--env {shlex.quote(assignment)}" for assignment in hidden)
        hint += f", with the real values in place of {HIDDEN}"
        refuse(f"the cluster does not show sensitive values; add {hint}", WRONG_USAGE)
    if any(f"={HIDDEN}" in options.get(field, "") for field in ("run", "input")):
        refuse("the cluster hides a sensitive value in this command; use chronosctl try instead")
