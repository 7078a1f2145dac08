"""Checks a write's references, and reports them without naming what the caller may not see."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from difflib import get_close_matches
from functools import partial
from typing import Any, Final

from app.writes.job_readers import after_rename, check_readers
from app.writes.namesakes import (
    FindHistory,
    FindVersion,
    approver_outlived,
    reference_outlived,
)
from app.writes.policies import add_warning
from engine.core.errors import Problem
from engine.core.ids import Instant
from engine.guard.caller import access_of, actor_name_of
from engine.guard.need import Need
from engine.guard.roles import BUILT_IN
from engine.model.jobs.job import Job
from engine.model.jobs.upstream_paths import folders_read
from engine.model.kinds import KINDS, ValidatedResource
from engine.model.references import (
    DELETED_PREFIX,
    JOB,
    REFERENCES,
    ROLE,
    USER,
    Effect,
    approver_keys_of,
    approvers_of,
    references_to,
)
from engine.model.resource import REPOSITORY, Resource, key_of
from engine.state.messages import Command, Rejected
from engine.state.messages.jobs import DeleteJob, UpdateJob
from engine.state.messages.resources import ApplyResources
from engine.state.origin import Region
from engine.state.referrers import used_by_hidden
from engine.state.rules.references import may_select
from engine.state.view import View

_TYPO_SIMILARITY: Final = 0.8
_SELECTORS: Final = (Effect.FOLLOW, Effect.EXTEND)


def is_visible(actor: str, item: Job | Resource) -> bool:
    """Return whether a caller may read a job or resource."""
    kind = JOB if isinstance(item, Job) else item.kind
    permission = KINDS[kind].permission("read") if kind in KINDS else f"{kind}:read"
    return access_of(actor).permits(Need(permission, item.namespace))


def for_caller(view: View, command: Command, actor: str, rejection: Rejected) -> Rejected:
    """Reword the rejection of something that is in use, to name only what the caller may see."""
    targets: list[Job | Resource | None] = []
    deleted_with: Collection[str] = ()
    if isinstance(command, ApplyResources):
        targets, deleted_with = [*map(view.resource, command.delete)], command.delete
    elif isinstance(command, DeleteJob | UpdateJob):
        targets = [view.job(command.id)]
        deleted_with = command.deleted_with if isinstance(command, DeleteJob) else ()
    updated = command.kept_dependents if isinstance(command, UpdateJob) else ()
    existing = [target for target in targets if target is not None]
    for target in existing:
        if reworded := view.why_in_use(target, partial(is_visible, actor), deleted_with, updated):
            return reworded
    # The reference is gone by now, so it is unknown whether the caller could see it.
    return used_by_hidden(existing[0]) if existing else rejection


def role_problems(
    view: View, written: Sequence[ValidatedResource]
) -> Iterator[tuple[int, Problem]]:
    """Yield the misspelled built-in roles in documents, by index, and warn of other unknown roles.

    Those are accepted, because a script may create a role after its holders.
    """
    known = {*BUILT_IN, *(item.name for item in written if item.kind == ROLE)}
    for index, item in enumerate(written):
        stored = view.resource(key_of(item.kind, item.namespace, item.name))
        for reference in REFERENCES.get(item.kind, ()):
            names = set(reference.names(item.body)) - known if reference.kind == ROLE else set()
            for name in sorted(names.difference(reference.names(stored.body if stored else {}))):
                if name.startswith(DELETED_PREFIX) or view.resource(key_of(ROLE, "", name)):
                    continue
                reason = f"there is no role {name[:128]}"
                if meant := _misspelled_role(name):
                    hint = f"did you mean {meant}? Otherwise create the role first"
                    yield index, Problem(reference.field, reason, hint)
                else:
                    message = f"{reason}; it grants nothing until you create it"
                    add_warning(item.kind, (item.namespace, item.name), reference.field, message)


def _misspelled_role(name: str) -> str:
    """Return the built-in role of which a name is a misspelling rather than a variant, or "".

    >>> [_misspelled_role(name) for name in ("veiwer", "opperator", "reviewer", "admins")]
    ['viewer', 'operator', '', '']
    """
    roles = [role for role in BUILT_IN if role not in name and abs(len(role) - len(name)) <= 1]
    return next(iter(get_close_matches(name.lower(), roles, 1, _TYPO_SIMILARITY)), "")


async def outdated_references(
    view: View,
    find_history: FindHistory,
    find_version: FindVersion,
    written: Sequence[ValidatedResource],
) -> tuple[tuple[str, str], ...]:
    """Find the references that new users, roles, teams and keys would inherit from namesakes.

    Earlier releases left them behind. Only the history can tell them from references that were
    written ahead of their target. A member who uses single sign-on needs no user, and stays.

    Returns:
        Pairs of a referrer's key or job ID, and the new resource's key.
    """
    keys = {key_of(item.kind, item.namespace, item.name) for item in written}
    outdated = []
    for item in written:
        key = key_of(item.kind, item.namespace, item.name)
        if item.kind not in (USER, ROLE, "team", "key") or view.resource(key):
            continue
        if item.kind == USER and view.identity(item.name):
            continue
        others = [holder for holder in _holders(view, item.kind) if holder.key not in keys]
        for referrer, place in await asyncio.to_thread(
            list, _outdated_places(view, find_history, find_version, others, key)
        ):
            outdated.append((referrer, key))
            message = (
                f"an earlier {item.kind} {item.name} was deleted; "
                f"this one does not take its place in the {place}"
            )
            add_warning(item.kind, ("", item.name), "name", message)
    return tuple(outdated)


def _holders(view: View, kind: str) -> Sequence[Resource]:
    """Return the resources that can grant access to a user, or can have a role."""
    return view.resources("team" if kind == USER else "") if kind in (USER, ROLE) else ()


def _outdated_places(
    view: View,
    find_history: FindHistory,
    find_version: FindVersion,
    holders: Iterable[Resource],
    key: str,
) -> Iterator[tuple[str, str]]:
    """Yield the key or ID of all that has named a key since before its deletion, and the field."""
    kind, _, name = key.split("/")
    deleted_us = find_history(key).last_deleted_us
    if not deleted_us:
        return
    for holder, reference in references_to(kind, holders):
        if name in reference.names(holder.body) and reference_outlived(
            find_history(holder.key).versions, reference, name, deleted_us
        ):
            yield holder.key, f"{reference.field} of a {holder.kind}"
    for job in view.jobs():
        if key in approver_keys_of(job) and approver_outlived(
            find_version, job.id, job.version, key, deleted_us
        ):
            yield job.id, "approvers of a workflow"


def unmatched_selectors(
    kind: str, body: Mapping[str, Any], jobs: Iterable[Job]
) -> list[tuple[str, str]]:
    """Return the field and text of a resource's selectors that have no wildcard and no job."""
    selectors = [
        (reference.field, name)
        for reference in REFERENCES.get(kind, ())
        if reference.effect in _SELECTORS
        for name in reference.names(body)
        if set("*?[").isdisjoint(name)
    ]
    for job in jobs:
        if not selectors:
            break
        names = _names_of(job)
        selectors = [(field, name) for field, name in selectors if name not in names]
    return selectors


def _names_of(job: Job) -> set[str]:
    """Return the ways in which a selector can name a job or its steps without a wildcard."""
    names = (job.name, *(f"{job.name}.{step}" for step in job.spec.steps))
    return {prefix + name for prefix in ("", f"{job.namespace}/") for name in names}


def warn_about_restored_selectors(
    view: View, restored: Resource, before: Resource | None, version_us: Instant, actor: str
) -> None:
    """Warn about restored selectors whose job has been renamed, deleted or replaced since."""
    jobs = (job for job in view.jobs() if is_visible(actor, job))
    kept = unmatched_selectors(restored.kind, before.body, ()) if before else []
    kept_names = {name for _, name in kept}
    same = (
        job
        for job in jobs
        if job.created_at <= version_us or not kept_names.isdisjoint(_names_of(job))
    )
    for field, name in unmatched_selectors(restored.kind, restored.body, same):
        message = f"{name} matches no job, or one that is newer than the restored version; edit it"
        add_warning(restored.kind, (restored.namespace, restored.name), field, message)


def _managed_by_git(view: View) -> list[Resource]:
    """Return the resources that enabled repositories define, and that can have references."""
    repositories = filter(view.is_active, view.resources(REPOSITORY))
    keys = (key for repository in repositories for key in view.sync_state(repository.name).things)
    return [*filter(None, map(view.resource, keys))]


def git_referrers(view: View, target: Resource) -> list[Resource]:
    """Return the resources from Git that lose their reference to a resource when it is deleted."""
    managed = _managed_by_git(view) if target.kind in (USER, ROLE) else ()
    return [
        resource
        for resource, reference in references_to(target.kind, managed)
        if target.name in reference.names(resource.body)
    ]


def warn_about_git(subject: Resource, referrers: Iterable[Resource], actor: str) -> None:
    """Warn that a sync will write a deleted name back into these resources."""
    predicate = "is managed by Git, and a sync restores the old name in it; edit the repository"
    _warn(subject, referrers, actor, predicate)


def warn_about_approvals(view: View, deleted: Resource, actor: str) -> None:
    """Warn about the workflows that name a deleted user, team or API key as an approver."""
    name = deleted.name if deleted.kind == "team" else actor_name_of(deleted)
    workflows = (job for job in view.jobs() if name in approvers_of(job.spec)) if name else ()
    _warn(deleted, workflows, actor, f"still names {name} as an approver; edit it")


def check_references_to_renamed(view: View, before: Job, job: Job, actor: str) -> None:
    """Check what names a job that is renamed or moved, and warn about files that may do so too.

    Raises:
        InvalidDocument: a job or resource would be cut off from the job.
    """
    if not isinstance(actor, Region):  # the change has already been made in that region
        check_readers(view, before, job, partial(is_visible, actor))
    # Code can build a path in any way, so the rename cannot be written into it.
    dependents = (
        other
        for other in view.waited_for_by(job.id)
        if other.spec.reads_upstream_files and (other.spec.code or not folders_read(other.spec))
    )
    _warn(job, dependents, actor, f"now finds its files in $CHRONOS_UPSTREAM/{job.name}")
    outdated_names = _names_of(before) - _names_of(job)
    in_git = _managed_by_git(view)
    selecting = (
        resource
        for resource, reference in references_to(JOB, in_git)
        if reference.effect in _SELECTORS
        and may_select(resource, before, job)
        and not outdated_names.isdisjoint(reference.names(resource.body))
    )
    rewritten = (each for each in in_git if after_rename(view, each, before, job) != each)
    predicate = "is managed by Git, and has the old name there; edit the repository"
    _warn(job, (*selecting, *rewritten), actor, predicate)


def _warn(
    subject: Job | Resource, referrers: Iterable[Job | Resource], actor: str, predicate: str
) -> None:
    kind = JOB if isinstance(subject, Job) else subject.kind
    for item in referrers:
        noun = JOB if isinstance(item, Job) else item.kind
        name = f"{item.namespace}/{item.name}".lstrip("/")
        described = f"the {noun} {name}" if is_visible(actor, item) else "a job or resource"
        add_warning(kind, (subject.namespace, subject.name), "name", f"{described} {predicate}")
