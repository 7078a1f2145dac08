"""Alarms for Git repositories that are not in sync."""

from __future__ import annotations

from collections.abc import Iterator

from engine.model.resource import REPOSITORY
from engine.state.view import View


def repository_alarms(view: View) -> Iterator[str]:
    """Yield an alarm for each enabled repository whose sync fails or waits for approval.

    The alarms omit the error: every user can read alarms, and a changing text would open a new
    incident.
    """
    for repository in view.resources(REPOSITORY):
        name, synced = repository.name, view.synced(repository.name)
        if repository.body.get("enabled", True) and (synced.fault or synced.removing):
            problem = "fails" if synced.fault else "waits for approval of a removal"
            remedy = f"for details, run chronosctl repository status {name}"
            yield f"Git sync of the repository {name} {problem}: {remedy}"
