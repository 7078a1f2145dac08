"""Gives a job's working folder the same path in each run, unless another attempt is using it.

Programs store absolute paths, such as those of the files that they have processed. The attempt's
own path is meanwhile a link to the job's, by which the next worker finds the folder. Each job's
path has a parent of its own, so that `..` leads to nothing of another job.
"""

from __future__ import annotations

from collections.abc import Collection
from contextlib import suppress
from pathlib import Path
from typing import Final

from engine.dispatch.commands.launch import Account
from engine.dispatch.commands.work_area import hand_over, remove_tree

SECTION: Final = "jobs"


def move_to_job_path(own: Path, parent: Path, account: Account) -> Path:
    """Move a filled folder to its job's path if that is free, and return where it is now."""
    try:
        parent.mkdir(mode=0o700)
    except FileExistsError:
        return own
    hand_over(parent, account)
    job_path = own.rename(parent / parent.name)  # Docker Compose names a project after its folder
    own.symlink_to(job_path)
    return job_path


def current_path(own: Path) -> Path:
    """Return where an attempt's working folder is."""
    return own.readlink() if own.is_symlink() else own


def written_beside(folder: Path) -> list[str]:
    """Return the names that a command has created in `..`, if that is the job's own folder."""
    if folder.parent.name != folder.name:  # the attempt ran beside another, at its own path
        return []
    return [path.name for path in folder.parent.glob("*") if path != folder]


def move_back(own: Path) -> None:
    """Free the job's path for the next step, which cannot wait until the folder is deleted."""
    if (job_path := current_path(own)) != own:
        own.unlink()
        with suppress(OSError):  # the command has removed it
            job_path.rename(own)
        remove_tree(job_path.parent)


def free_abandoned(root: Path, attempt_paths: Collection[Path]) -> None:
    """Delete the folders at the jobs' paths in a work area, except those of some attempts."""
    in_use = {current_path(own).parent for own in attempt_paths}
    for folder in (root / SECTION).glob("*"):
        if folder not in in_use:
            remove_tree(folder)
