"""Refuses a new job that would start empty in the place of a deleted one with a working folder."""

from __future__ import annotations

from collections.abc import Iterable

from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.job import JobSpec
from engine.state.view import View


def check_deleted_folders(view: View, specs: Iterable[JobSpec]) -> None:
    """Raise `InvalidDocument` if a job has the name of a deleted one whose folder is retained."""
    deleted = view.deleted_jobs_with_folders()
    InvalidDocument.raise_if_any(
        [
            Problem(
                "name",
                f"the deleted job {name} still has a working folder, and a new job would start "
                "without its files",
                f"run chronosctl job restore {deleted[name]} to continue with them, or "
                f"chronosctl job folder {deleted[name]} --clear to discard them",
            )
            for spec in specs
            if (name := f"{spec.namespace}/{spec.name}") in deleted
        ]
    )
