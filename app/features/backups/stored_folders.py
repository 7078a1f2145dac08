"""The states of working folders that a backup has whole.

A job may replace its whole database every few minutes, so a backup keeps only some
states. A state is listed once all its content has been uploaded, which can be after the log
entry that refers to it. A restore therefore takes a listed state, and not simply the log's.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import pairwise
from typing import Final

from app.features.backups.stored_results import StoredResults
from engine.core.clock import DAY_US, HOUR_US
from engine.core.ids import Instant, JobId
from engine.core.value import Value
from engine.files.store import Area, ContentId
from engine.model.runs.working_folder import Commits

SMALL_STATE_BYTES: Final = 8 << 20


class FolderState(Value, frozen=True, kw_only=True):
    """A job's folder as the leader saw it at a time, with the hashes of all its content."""

    commits: Commits
    seen_us: Instant
    content: tuple[str, ...]
    added_bytes: int = 0
    """How much of that content the backup did not have yet."""


class StoredFolders:
    """Reads and changes one location's list of states. Its methods block.

    Attributes:
        states: by job, oldest first.
    """

    def __init__(self, stored: StoredResults):
        self._stored, self._name = stored, f"{stored.folder}/working-folders.json"
        self.states = stored.storage.read_json(self._name, dict[JobId, list[FolderState]])

    def content(self) -> set[ContentId]:
        return {each for job, states in self.states.items() for each in content_of(job, states)}

    def add(self, new: dict[JobId, FolderState]) -> None:
        """List states whose content is here, and delete the earlier ones that are too close."""
        before = self.content()
        for job_id, state in new.items():
            self.states[job_id] = thinned([*self.states.get(job_id, []), state])
        self._stored.storage.write_json(self._name, self.states)
        for content in before - self.content():
            self._stored.discard(content)

    def expire(self, before_us: Instant, current_jobs: Iterable[JobId]) -> None:
        """Forget the states that had been replaced, or whose job was gone, before a time."""
        current, remaining = {*current_jobs}, {}
        for job_id, states in self.states.items():
            older = [state for state in states if state.seen_us < before_us]
            newer = states[len(older) :]
            if newer or job_id in current:
                remaining[job_id] = older[-1:] + newer
        if remaining != self.states:
            self.states = remaining
            self._stored.storage.write_json(self._name, remaining)

    def best_state(self, job_id: JobId, commits: Commits, at_us: Instant) -> FolderState | None:
        """Return the state with these commits, else the latest before a time, else the first."""
        states = self.states.get(job_id, [])
        exact = [state for state in states if state.commits == commits]
        earlier = [state for state in states if state.seen_us <= at_us]
        return next(reversed(exact or earlier or states[:1]), None)


def thinned(states: list[FolderState]) -> list[FolderState]:
    """Return the states that a restore to an earlier time can use, given all, oldest first.

    Those are the last of each day. Of the latest 24 hours, they are also the last of each hour,
    and each small one.
    """
    recent_us = states[-1].seen_us - DAY_US
    kept = []
    for position, (state, following) in enumerate(pairwise(states)):
        is_recent = state.seen_us > recent_us
        span_us = HOUR_US if is_recent else DAY_US
        is_last_of_span = state.seen_us // span_us != following.seen_us // span_us
        is_cheap = is_recent and state.added_bytes <= SMALL_STATE_BYTES
        was_cleared = not following.commits  # its owner may want it back
        if position == 0 or is_last_of_span or is_cheap or was_cleared:
            kept.append(state)
    return [*kept, states[-1]]


def content_of(job_id: JobId, states: Iterable[FolderState]) -> set[ContentId]:
    return {ContentId(Area.FOLDERS, job_id, digest) for state in states for digest in state.content}
