"""Stores pauses with an index by job, because an outage can pause every job separately.

`State.pauses_by_job` lists under "" the pauses of a tag, a namespace or all jobs. A job with pauses
of its own has a list with both kinds. Each list is in log order, which breaks ties between pauses.
"""

from __future__ import annotations

from engine.core.ids import JobId
from engine.model.pause import Pause, ScopeKind
from engine.state.state import State


def pauses_for(state: State, job_id: JobId) -> list[Pause]:
    """Return the stored pauses, except those of other single jobs."""
    index = state.pauses_by_job
    pause_ids = index.get(job_id) or index.get("", [])
    return [state.pauses[key] for key in pause_ids]


def add_pause(state: State, pause: Pause) -> None:
    """Store a pause, replacing one with the same ID."""
    is_new = pause.id not in state.pauses
    state.pauses[pause.id] = pause
    if is_new:
        _index(state, pause)
    else:
        index_pauses(state)


def remove_pause(state: State, pause_id: str) -> None:
    """Remove a stored pause."""
    scope, index = state.pauses.pop(pause_id).scope, state.pauses_by_job
    if scope.kind is not ScopeKind.JOB:
        index_pauses(state)
        return
    index[scope.value].remove(pause_id)
    if index[scope.value] == index.get("", []):
        del index[scope.value]


def index_pauses(state: State) -> None:
    """Rebuild the index."""
    state.pauses_by_job = {}
    for pause in state.pauses.values():
        _index(state, pause)


def _index(state: State, pause: Pause) -> None:
    index = state.pauses_by_job
    if pause.scope.kind is ScopeKind.JOB:
        index.setdefault(pause.scope.value, [*index.get("", ())]).append(pause.id)
        return
    index.setdefault("", [])
    for pause_ids in index.values():
        pause_ids.append(pause.id)
