"""The commands and the event that give a job's working folder another state."""

from __future__ import annotations

from engine.core.ids import JobId
from engine.model.runs.working_folder import Commits, MergedCommits
from engine.state.messages import Command, Event


class ClearWorkingFolder(Command, frozen=True, kw_only=True):
    """Delete what runs have left in a job's working folder, apart from the files in `rest`."""

    ABOUT = "id"
    LEVEL = 8
    FEATURE = "lasting working folders"
    NEEDS = "job:delete"
    JOB = "id"

    id: JobId
    rest: MergedCommits | None = None


class RestoreWorkingFolder(Command, frozen=True, kw_only=True):
    """Give a job's working folder the state that a backup has whole."""

    LEVEL = 8
    FEATURE = "lasting working folders"
    IS_AUTOMATIC = True

    id: JobId
    commits: Commits


class WorkingFolderReset(Event, frozen=True, kw_only=True):
    """A job's next run starts with these commits, and no failed run's changes are retained."""

    job_id: JobId
    commits: Commits = ()
