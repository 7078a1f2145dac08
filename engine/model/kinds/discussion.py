"""Discussions: comment threads on a job, a run or an anomaly."""

from __future__ import annotations

from typing import Annotated, Final

from pydantic import Field

from engine.model.kinds import Spec, kind

DISCUSSION: Final = "discussion"
ABOUT: Final = ("job", "run", "finding")
COMMENTS: Final = "comments"
"""The key of the comments in a discussion's internal data."""
AUTHOR_DELETED: Final = "author_deleted"
"""Comment field that is set once the user or API key that wrote it is deleted."""


@kind(DISCUSSION, plural="discussions")
class DiscussionSpec(Spec):
    """A comment thread on a job, a run or an anomaly, written with `chronosctl job comment`."""

    about: Annotated[str, Field(pattern=rf"^({'|'.join(ABOUT)})/[\w.-]+$", max_length=120)]
    """The subject of the discussion: job/ID, run/ID or finding/ID."""
    job: Annotated[str, Field(max_length=120)] = ""
    """The ID of the job that the discussion concerns."""
