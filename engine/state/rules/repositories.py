"""State machine rules for the sync status of GitOps repositories."""

from __future__ import annotations

from msgspec import structs

from engine.model.repository_sync import RepositorySyncState
from engine.model.resource import key_of
from engine.state.messages import Accepted, Rejected
from engine.state.messages.repositories import AskSync, NoteSync, RepositorySynced
from engine.state.rules.cluster import reject_stale_epoch
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import State


@decides(NoteSync)
def note(state: State, command: NoteSync, context: Context) -> Decision:
    """Record the result of syncing a commit, unless the repository has been deleted."""
    if refusal := reject_stale_epoch(state, command.epoch):
        return refusal
    if key_of("repository", "", command.repository) not in state.resources:
        return Accepted()
    previous = state.repositories.get(command.repository, RepositorySyncState())
    managed = previous.things
    if command.kept or command.gone:
        managed = {name: held for name, held in managed.items() if name not in command.gone}
        managed |= command.kept
    is_whole = not (command.fault or command.removing)
    now = structs.replace(
        previous,
        commit=command.commit if is_whole else previous.commit,
        synced_us=context.at if is_whole else previous.synced_us,
        things=managed,
        tried=command.commit,
        fault=command.fault,
        removing=command.removing,
        ignored=previous.ignored if command.ignored is None else command.ignored,
    )
    yield RepositorySynced(repository=command.repository, synced=now)
    return Accepted()


@decides(AskSync)
def ask(state: State, command: AskSync, context: Context) -> Decision:
    """Record a request for the leader to sync a Git repository now."""
    if key_of("repository", "", command.repository) not in state.resources:
        message = f"there is no repository {command.repository}"
        return Rejected(code="NOT_FOUND", message=message, field="name")
    previous = state.repositories.get(command.repository, RepositorySyncState())
    if command.agreed and command.agreed != previous.tried:
        message = f"the commit is {previous.tried[:12] or 'not known'} by now"
        hint = "review what the latest commit deletes, and approve that commit"
        return Rejected(code="CONFLICT", message=message, field="commit", hint=hint)
    agreed = command.agreed or previous.agreed
    now = structs.replace(previous, asked_us=context.at, agreed=agreed)
    yield RepositorySynced(repository=command.repository, synced=now)
    return Accepted()


@evolves(RepositorySynced)
def synced(state: State, event: RepositorySynced) -> None:
    """Store a Git repository's new sync status."""
    state.repositories[event.repository] = event.synced
