"""Gives a job's working folder the same path in each run, unless another attempt is using it.

Programs store absolute paths, such as those of the files that they have processed. The attempt's
own path is meanwhile a link to the job's, by which the next worker finds the folder.
"""

from __future__ import annotations

from collections.abc import Collection
from contextlib import suppress
from pathlib import Path
from typing import Final

from engine.dispatch.commands.work_area import remove_tree

SECTION: Final = "jobs"


def move_to_job_path(own: Path, job_path: Path) -> Path:
    """Move a filled folder to its job's path if that is free, and return where it is now."""
    try:
        job_path.mkdir(mode=0o700)
    except FileExistsError:
        return own
    own.rename(job_path)
    own.symlink_to(job_path)
    return job_path


def current_path(own: Path) -> Path:
    """Return where an attempt's working folder is."""
    return own.readlink() if own.is_symlink() else own


def move_back(own: Path) -> None:
    """Free the job's path for the next step, which cannot wait until the folder is deleted."""
    if (job_path := current_path(own)) != own:
        own.unlink()
        with suppress(OSError):  # the command has removed it
            job_path.rename(own)


def free_abandoned(root: Path, attempt_paths: Collection[Path]) -> None:
    """Delete the folders at the jobs' paths in a work area, except those of some attempts."""
    in_use = {*map(current_path, attempt_paths)}
    for folder in (root / SECTION).glob("*"):
        if folder not in in_use:
            remove_tree(folder)
