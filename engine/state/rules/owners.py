"""Records who owns the jobs and resources that act with their owner's permissions."""

from __future__ import annotations

from collections.abc import Iterator

from msgspec import structs

from engine.guard.caller import actor_name_of, person_behind
from engine.guard.delegation import is_job_takeover, is_resource_takeover
from engine.model.jobs.job import Job
from engine.model.ownership import REPOSITORY_PREFIX, Ownership
from engine.model.resource import REPOSITORY, Resource
from engine.state import referrers
from engine.state.messages import Accepted, Event, Rejected
from engine.state.messages.owners import (
    OwnershipChanged,
    OwnershipTransferred,
    ReviewOwners,
    TransferOwnership,
)
from engine.state.rules.cluster import reject_stale_epoch
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import State


def own_job(state: State, job: Job, before: Job | None, context: Context) -> Iterator[Event]:
    """Make the caller the owner of a job that they saved, if the change calls for it."""
    rules, earlier = context.rules, before.spec if before else None
    if rules.records_owners and is_job_takeover(
        job.spec, earlier, counts_upstream=rules.upstream_results_change_owners
    ):
        yield _takeover_event(state, job.id, context.actor)
    yield from _forget_lost_targets(state, job)


def own_resource(
    state: State, resource: Resource, before: Resource | None, context: Context
) -> Iterator[Event]:
    """Make the caller the owner of a resource that they saved, if the change calls for it."""
    if context.rules.records_owners and is_resource_takeover(
        resource, before, counts_channels=context.rules.channels_change_owners
    ):
        yield _takeover_event(state, resource.key, context.actor)
    yield from _forget_lost_targets(state, resource)
    # An earlier release did not record that a previous owner of this name was deleted.
    actor = actor_name_of(resource)
    is_new_name = before is None and actor not in state.identities
    if actor and is_new_name and context.rules.follows_references:
        yield from note_deleted_owner(state, actor, only_suspended=True)


def _takeover_event(state: State, key: str, actor: str) -> Event:
    """Return the event that makes the actor the owner of a job or resource.

    A suspension lasts until the leader's review, because open runs of older versions may need more
    permissions.
    """
    previous = state.ownerships.get(key) or Ownership(owner="")
    owner = person_behind(state.resources.get, actor) or actor
    ownership = Ownership(owner=owner, missing=previous.missing, lost=previous.lost)
    return OwnershipChanged(key=key, ownership=ownership)


def note_deleted_owner(
    state: State, actor: str, *, only_suspended: bool = False
) -> Iterator[Event]:
    """Record that an owner was deleted, so that the next of that name does not become the owner."""
    for key, ownership in list(state.ownerships.items()):
        is_affected = not ownership.is_deleted and (ownership.missing or not only_suspended)
        if is_affected and actor in (ownership.owner, ownership.by):
            deleted = structs.replace(ownership, is_deleted=bool(ownership.owner), by="")
            yield OwnershipChanged(key=key, ownership=deleted)


def note_lost_target(state: State, target: Job | Resource) -> Iterator[Event]:
    """Keep what refers to a job or resource suspended, before that is deleted or renamed."""
    if not state.ownerships:
        return
    lost = referrers.key_in_references(target)
    for referrer, _ in list(referrers.uses_of(state, target, state.rules)):
        key = referrers.identity_of(referrer)
        ownership = state.ownerships.get(key)
        if (
            ownership
            and lost not in ownership.lost
            and referrers.gives_way(state, referrer, target)
        ):
            changed = structs.replace(ownership, lost=(*ownership.lost, lost))
            yield OwnershipChanged(key=key, ownership=changed)


def _forget_lost_targets(state: State, item: Job | Resource) -> Iterator[Event]:
    """Drop the lost targets that an edited job or resource no longer refers to."""
    key = referrers.identity_of(item)
    if (ownership := state.ownerships.get(key)) and ownership.lost:
        needed = referrers.keys_needed_by(state, item)
        lost = tuple(target for target in ownership.lost if target in needed)
        if lost != ownership.lost:
            yield OwnershipChanged(key=key, ownership=structs.replace(ownership, lost=lost))


def disown(state: State, key: str) -> Iterator[Event]:
    """Remove the owner of a deleted job or resource.

    The owner of a deleted repository inherits the documents that it managed.
    """
    previous = state.ownerships.get(key)
    if previous is None:
        return
    kind, _, name = key.partition("//")
    if kind == REPOSITORY:
        for owned_key, ownership in list(state.ownerships.items()):
            if ownership.owner == REPOSITORY_PREFIX + name:
                inherited = structs.replace(
                    ownership, owner=previous.owner, is_deleted=previous.is_deleted
                )
                yield OwnershipChanged(key=owned_key, ownership=inherited)
    yield OwnershipChanged(key=key, ownership=None)


@decides(ReviewOwners)
def review(state: State, command: ReviewOwners, context: Context) -> Decision:
    """Apply the leader's checks of whether job and resource owners still have permission.

    Checks that an edit, transfer or deletion has superseded are ignored.
    """
    if refusal := reject_stale_epoch(state, command.epoch):
        return refusal
    for key, expected, ownership in command.reviews:
        exists = key in state.jobs or key in state.resources
        if exists and state.ownerships.get(key) == expected:
            yield OwnershipChanged(key=key, ownership=ownership)
    return Accepted()


@decides(TransferOwnership)
def transfer(state: State, command: TransferOwnership, context: Context) -> Decision:
    """Transfer all of the jobs and resources to a new owner, or none of them."""
    for key in command.keys:
        if key not in state.ownerships:
            message = f"{key} was deleted, or needs no owner"
            return Rejected(code="NOT_FOUND", message=message, field="resources")
    for key in command.keys:
        job = state.jobs.get(key)
        yield OwnershipTransferred(
            key=key,
            name=f"job/{job.namespace}/{job.name}" if job else key,
            previous=state.ownerships[key].owner,
            owner=command.owner,
        )
    return Accepted(value=len(command.keys))


@evolves(OwnershipChanged)
def changed(state: State, event: OwnershipChanged) -> None:
    """Store or remove the ownership of a job or resource."""
    if event.ownership is None:
        del state.ownerships[event.key]
    else:
        state.ownerships[event.key] = event.ownership


@evolves(OwnershipTransferred)
def transferred(state: State, event: OwnershipTransferred) -> None:
    """Store the new owner, whose permissions the proposer has checked."""
    lost = state.ownerships[event.key].lost
    state.ownerships[event.key] = Ownership(owner=event.owner, lost=lost)
