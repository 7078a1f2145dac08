"""The folder in which local runs leave their files, and how a run's end is shown."""

from __future__ import annotations

import shutil
import time
from pathlib import Path
from typing import Final

from app.cli.output import duration_words, excerpt
from app.cli.session import print_notice, print_warning
from app.features.pipelines.local_machine import LocalCommand, LocalResult, run_here
from engine.core.english import abridged_list
from engine.core.errors import InvalidDocument, Problem
from engine.model.runs.stack import is_hidden

NAMES_SHOWN: Final = 5


def results_root(project: Path, chosen: Path | None) -> Path:
    """Return the folder for all results. The default one is neither packed nor committed."""
    if chosen:
        return chosen
    (root := project / ".chronos" / "results").mkdir(parents=True, exist_ok=True)
    (root / ".gitignore").write_text("*\n", encoding="utf-8")
    return root


def emptied(folder: Path) -> Path:
    """Remove the results of an earlier local run of the same job and date.

    Raises:
        InvalidDocument: the folder has files that no local run has left.
    """
    marker = folder.with_name(f".{folder.name}.local-run")
    if folder.is_dir() and any(folder.iterdir()) and not marker.exists():
        reason = f"{folder} has files that would be replaced"
        raise InvalidDocument([Problem("--to", reason, "move them, or choose another folder")])
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    marker.touch()
    return folder


def files_below(folder: Path, prefix: str) -> dict[str, Path]:
    """Return a folder's files by the paths that they get below `prefix`."""
    paths = (path for path in sorted(folder.rglob("*")) if path.is_file())
    return {f"{prefix}/{path.relative_to(folder)}": path for path in paths}


def run_and_report(command: LocalCommand, label: str) -> LocalResult:
    """Run a command, and show its start, its end and what it left."""
    print_notice(f"{label}: running")
    begun_ns = time.monotonic_ns()
    result = run_here(command)
    if output := result.output.strip():
        print_notice(f"{label}: its output is {excerpt(output)}")
    report, took = result.report, duration_words(time.monotonic_ns() - begun_ns)
    names = [file.name for file in report.files if file.digest and not is_hidden(file.name)]
    left = [*names, *(f"{name}={text}" for name, text in report.outputs.items())]
    ending = f"failed after {took} ({result.error})" if result.error else f"succeeded in {took}"
    print_notice(f"{label}: {ending}" + (f"; {abridged_list(left, NAMES_SHOWN)}" if left else ""))
    for warning in report.warnings:
        print_warning(warning)
    return result
