"""Git repositories: how far the cluster keeps to each."""

from __future__ import annotations

from msgspec import structs

from engine.model.resource import key_of
from engine.model.synced import Synced
from engine.state.messages import Accepted, Rejected
from engine.state.messages.repositories import AskSync, NoteSync, RepositorySynced
from engine.state.rules.cluster import fenced
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import State


@decides(NoteSync)
def note(state: State, command: NoteSync, context: Context) -> Decision:
    """Keep what came of a commit; not of a repository that is gone."""
    if refusal := fenced(state, command.epoch):
        return refusal
    if key_of("repository", "", command.repository) not in state.resources:
        return Accepted()
    known = state.repositories.get(command.repository, Synced())
    things = known.things
    if command.kept or command.gone:
        things = {name: held for name, held in things.items() if name not in command.gone}
        things |= command.kept
    is_whole = not (command.fault or command.removing)
    now = structs.replace(
        known,
        commit=command.commit if is_whole else known.commit,
        synced_us=context.at if is_whole else known.synced_us,
        things=things,
        tried=command.commit,
        fault=command.fault,
        removing=command.removing,
        ignored=known.ignored if command.ignored is None else command.ignored,
    )
    yield RepositorySynced(repository=command.repository, synced=now)
    return Accepted()


@decides(AskSync)
def ask(state: State, command: AskSync, context: Context) -> Decision:
    """Have the leader look."""
    if key_of("repository", "", command.repository) not in state.resources:
        message = f"there is no repository {command.repository}"
        return Rejected(code="NOT_FOUND", message=message, field="name")
    known = state.repositories.get(command.repository, Synced())
    if command.agreed and command.agreed != known.tried:
        message = f"the commit is {known.tried[:12] or 'not known'} by now"
        hint = "look at what it removes, and agree to that"
        return Rejected(code="CONFLICT", message=message, field="commit", hint=hint)
    agreed = command.agreed or known.agreed
    now = structs.replace(known, asked_us=context.at, agreed=agreed)
    yield RepositorySynced(repository=command.repository, synced=now)
    return Accepted()


@evolves(RepositorySynced)
def synced(state: State, event: RepositorySynced) -> None:
    """As the fact says."""
    state.repositories[event.repository] = event.synced
