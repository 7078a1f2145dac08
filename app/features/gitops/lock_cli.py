"""The command that saves the locks of jobs in their folders, for Git sync."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from app.cli.documents import read_files
from app.cli.session import print_notice, refuse
from engine.core.errors import InvalidDocument


def lock(
    files: Annotated[
        list[Path], typer.Option("--file", "-f", help="A file with job documents, or a folder.")
    ],
) -> None:
    """Lock the Python packages of jobs with code, and save the locks for Git sync."""
    from app.cli.code import jobs_by_lock  # slow to import
    from app.client.code_packing import commands_in

    try:
        groups = jobs_by_lock(read_files(files))
        if not groups:
            refuse("no job in these documents names a folder as its code")
        for folder, jobs in groups:
            _save_lock(folder, [line for job in jobs for line in commands_in(job.document)])
    except (InvalidDocument, OSError) as error:
        refuse(str(error))


def _save_lock(folder: Path, commands: list[str]) -> None:
    from app.client.code_files import select_files
    from app.client.code_lock import lock_of, saved_lock_path

    path, names = saved_lock_path(folder, commands), {f.name for f in select_files(folder).files}
    content = lock_of(folder, names, commands, [path.read_bytes()] if path.is_file() else [])
    if not content:
        print_notice(f"{folder} has no Python packages to lock")
        return
    path.parent.mkdir(exist_ok=True)
    path.write_bytes(content)
    print_notice(f"saved {path}; commit it with the code")
