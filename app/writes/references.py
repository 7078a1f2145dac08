"""Checks a write's references, and reports them without naming what the caller may not see."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from datetime import datetime
from difflib import get_close_matches
from functools import partial
from itertools import takewhile
from typing import Final

from app.writes.policies import add_warning
from engine.core.errors import Problem
from engine.guard.caller import access_of, actor_name_of
from engine.guard.need import Need
from engine.guard.roles import BUILT_IN
from engine.history.queries.resource_versions import ResourceHistory
from engine.model.expressions.expression import strings_in
from engine.model.jobs.job import Job
from engine.model.kinds import KINDS, ValidatedResource
from engine.model.references import (
    DELETED_PREFIX,
    JOB,
    REFERENCES,
    ROLE,
    USER,
    Effect,
    Reference,
    approvers_of,
    references_to,
)
from engine.model.resource import Resource, key_of
from engine.state.messages import Command, Rejected
from engine.state.messages.jobs import DeleteJob, UpdateJob
from engine.state.messages.resources import ApplyResources
from engine.state.referrers import used_by_hidden
from engine.state.rules.references import may_select
from engine.state.view import View

FindHistory = Callable[[str], ResourceHistory]
"""Function that returns the versions of the resource with a key."""
_TYPO_SIMILARITY: Final = 0.8
_EVENT_EXPRESSIONS: Final = ("filter", "key", "without")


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
    existing = [target for target in targets if target is not None]
    for target in existing:
        if reworded := view.why_in_use(target, partial(is_visible, actor), deleted_with):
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
    view: View, find_history: FindHistory, written: Sequence[ValidatedResource]
) -> tuple[tuple[str, str], ...]:
    """Find the references that new users and roles would inherit from deleted namesakes.

    Earlier releases left them behind. Only the history can tell them from references that were
    written ahead of their target. A member who uses single sign-on needs no user, and stays.

    Returns:
        Pairs of a referrer's key and the new resource's key.
    """
    keys = {key_of(item.kind, item.namespace, item.name) for item in written}
    outdated = []
    for item in written:
        key = key_of(item.kind, item.namespace, item.name)
        if item.kind not in (USER, ROLE) or view.resource(key):
            continue
        if item.kind == USER and view.identity(item.name):
            continue
        holders = view.resources("team" if item.kind == USER else "")
        for holder, reference in references_to(item.kind, holders):
            is_candidate = holder.key not in keys and item.name in reference.names(holder.body)
            if is_candidate and await asyncio.to_thread(
                _outlived, find_history, holder, reference, key
            ):
                outdated.append((holder.key, key))
                message = (
                    f"an earlier {item.kind} {item.name} was deleted; "
                    f"this one does not take its place in the {reference.field} of a {holder.kind}"
                )
                add_warning(item.kind, ("", item.name), "name", message)
    return tuple(outdated)


def _outlived(find_history: FindHistory, holder: Resource, reference: Reference, key: str) -> bool:
    """Return whether a resource has named a key ever since before that was deleted."""
    deleted = find_history(key).deleted
    if deleted is None:
        return False
    versions = takewhile(
        lambda version: key in reference.keys(holder.namespace, version["config"]),
        find_history(holder.key).versions,
    )
    deleted_at = datetime.fromisoformat(deleted["at"])
    return any(datetime.fromisoformat(version["created_at"]) < deleted_at for version in versions)


def warn_about_approvals(view: View, deleted: Resource, actor: str) -> None:
    """Warn about the workflows that name a deleted user, team or API key as an approver."""
    name = deleted.name if deleted.kind == "team" else actor_name_of(deleted)
    workflows = (job for job in view.jobs() if name in approvers_of(job.spec)) if name else ()
    _warn(deleted, workflows, actor, f"still names {name} as an approver; edit it")


def warn_about_selectors(view: View, before: Job, job: Job, actor: str) -> None:
    """Warn about the selectors, report jobs and expressions that do not follow a job's new name."""
    name = f"{before.namespace}/{before.name}"
    left: list[Job | Resource] = [
        resource
        for resource, reference in references_to(JOB, view.resources())
        if reference.effect is Effect.FOLLOW
        and f"{JOB}/{name}" in reference.keys(resource.namespace, resource.body)
        and not may_select(resource, before, job)
    ]
    left += (other for other in view.jobs() if other.spec.report and other.spec.report.job == name)
    _warn(job, left, actor, f"names {name}, and no longer covers this job")
    listeners = [*view.resources("trigger"), *view.resources("subscription")]
    outdated = (listener for listener in listeners if _has_outdated_literal(listener, before, job))
    predicate = f"refers to {name} in an expression, and may no longer match its events; edit it"
    _warn(job, outdated, actor, predicate)


def _has_outdated_literal(listener: Resource, before: Job, job: Job) -> bool:
    """Return whether a trigger or subscription has a literal that a job's events now lack."""
    body = listener.body
    namespaces = KINDS[listener.kind].spec.model_construct(**body).reads(listener.namespace)
    if {"", before.namespace}.isdisjoint(namespaces):
        return False
    expressions = [*(body.get(name, "") for name in _EVENT_EXPRESSIONS), *body.get("sequence", ())]
    literals = {text for expression in expressions for text in strings_in(expression)}
    if before.id in literals and {"", job.namespace}.isdisjoint(namespaces):
        return True
    prefixes = ("", f"{before.namespace}/", f"/jobs/{before.namespace}/")
    names = (before.name, *(f"{before.name}.{step}" for step in before.spec.steps))
    return not literals.isdisjoint(prefix + name for prefix in prefixes for name in names)


def _warn(
    subject: Job | Resource, referrers: Iterable[Job | Resource], actor: str, predicate: str
) -> None:
    kind = JOB if isinstance(subject, Job) else subject.kind
    for item in referrers:
        noun = JOB if isinstance(item, Job) else item.kind
        name = f"{item.namespace}/{item.name}".lstrip("/")
        described = f"the {noun} {name}" if is_visible(actor, item) else "a job or resource"
        add_warning(kind, (subject.namespace, subject.name), "name", f"{described} {predicate}")
