"""Finds the documents that would undo what a job's rename has changed in a resource.

That happens if the job was renamed, but the resource's file was not edited.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import pairwise
from typing import Any

from app.writes.namesakes import FindHistory
from engine.core.errors import Problem
from engine.model.kinds import ValidatedResource
from engine.model.references import JOB, REFERENCES, Effect
from engine.model.renaming import jobs_named_by_trigger, jobs_named_in_texts
from engine.model.resource import Resource, key_of
from engine.state.view import View


def former_name_problems(
    view: View,
    find_history: FindHistory,
    written: Sequence[ValidatedResource],
    saved_next: Collection[str],
) -> list[tuple[int, Problem]]:
    """Return the resources that would go back to a name that no job has, by index. This blocks."""
    problems = []
    for index, item in enumerate(written):
        stored = view.resource(key_of(item.kind, item.namespace, item.name))
        if stored is None or stored.body == item.body:
            continue
        find_names = _former_names_in_trigger if item.kind == "trigger" else _former_names
        for name in sorted(set(find_names(find_history, item, stored))):
            if name not in saved_next and view.job(name) is None:
                reason = (
                    f"the {item.kind} {item.name} names {name}, which has been renamed or deleted"
                )
                problems.append((index, Problem("job", reason, "write the job's present name")))
    return problems


def _former_names_in_trigger(
    find_history: FindHistory, item: ValidatedResource, stored: Resource
) -> Iterator[str]:
    """Yield the jobs that a trigger would name again."""
    added = jobs_named_by_trigger(item.namespace, item.body)
    added -= jobs_named_by_trigger(item.namespace, stored.body)
    # Whether another namespace has a job may be hidden from the caller.
    own = {name for name in added if name.startswith(f"{item.namespace}/")}
    for version in find_history(stored.key).versions if own else ():
        yield from own & jobs_named_by_trigger(item.namespace, version["config"])


def _former_names(
    find_history: FindHistory, item: ValidatedResource, stored: Resource
) -> Iterator[str]:
    """Yield the former `namespace/name` of each job that a document knows only by that name."""
    names = _named_jobs(item.kind, item.body)
    dropped = {
        name
        for name in _named_jobs(item.kind, stored.body)
        if names.isdisjoint((name, name.rpartition("/")[2]))
    }
    if not dropped:
        return
    history = find_history(stored.key)
    for after, before in pairwise(history.versions):  # newest first
        if not (old := history.former_job_names.get(after["version"])):
            continue
        earlier = _named_jobs(item.kind, before["config"])
        gained = _named_jobs(item.kind, after["config"]) - earlier
        if dropped.isdisjoint(gained):
            continue
        # The job may have had yet another name before.
        dropped |= {name for name in earlier - names if name.rpartition("/")[2] == old}
        home = min(gained).rpartition("/")[0] or item.namespace or "default"
        for name in names & earlier:
            namespace, _, job = name.rpartition("/")
            if job == old or job.startswith(f"{old}."):  # or one of its steps
                yield f"{namespace or home}/{old}"


def _named_jobs(kind: str, body: Mapping[str, Any]) -> set[str]:
    """Return the names in a resource that follow a job's rename, as they are written."""
    selectors = (
        reference.names(body)
        for reference in REFERENCES.get(kind, ())
        if reference.kind == JOB and reference.effect in (Effect.FOLLOW, Effect.EXTEND)
    )
    return jobs_named_in_texts(kind, body).union(*selectors)
