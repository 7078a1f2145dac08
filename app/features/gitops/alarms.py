"""Alarms for Git repositories that are not in sync."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from app.node.context import NodeContext
from engine.core.alarms import Alarm, AlarmCode
from engine.guard.namespace_set import NamespaceSet
from engine.model.resource import REPOSITORY
from engine.state.view import View


def repository_alarms(view: View) -> Iterator[Alarm]:
    """Yield an alarm for each enabled repository whose sync fails or waits for approval.

    The alarms omit the error, because every user can read them.
    """
    for repository in view.resources(REPOSITORY):
        name, synced = repository.name, view.sync_state(repository.name)
        if repository.body.get("enabled", True) and (synced.fault or synced.removing):
            problem = "fails" if synced.fault else "waits for approval of a removal"
            code = AlarmCode.GIT_SYNC_FAILING if synced.fault else AlarmCode.GIT_SYNC_NEEDS_APPROVAL
            remedy = f"for details, run chronosctl config repository status {name}"
            yield Alarm(code, f"Git sync of the repository {name} {problem}: {remedy}", name)


def alarm_sources(_node: NodeContext) -> list[Callable[[], Iterator[Alarm]]]:
    """Create the list to which GitOps tasks add their alarms once they are loaded."""
    return []


def alarms(node: NodeContext, namespaces: NamespaceSet) -> Iterator[Alarm]:
    yield from repository_alarms(node.view)
    if namespaces.is_everywhere:
        for source in node.get(alarm_sources):
            yield from source()
