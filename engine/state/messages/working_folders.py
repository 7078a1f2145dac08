"""The command and the event that empty a job's working folder."""

from __future__ import annotations

from engine.core.ids import JobId
from engine.state.messages import Command, Event


class ClearWorkingFolder(Command, frozen=True, kw_only=True):
    """Delete what runs have left in a job's working folder."""

    ABOUT = "id"
    LEVEL = 8
    FEATURE = "lasting working folders"
    NEEDS = "job:delete"
    JOB = "id"

    id: JobId


class WorkingFolderCleared(Event, frozen=True, kw_only=True):
    """A job's next run starts with nothing but its code."""

    job_id: JobId
