"""API models for comments on jobs, runs and anomalies."""

from __future__ import annotations

from app.api.envelope import ApiModel, ResponseModel


class NewComment(ApiModel):
    """A comment to add to a job, run or anomaly."""

    about: str
    """What is commented on: job/ID, run/ID, or finding/ID for an anomaly."""
    text: str
    """The comment, as plain text. @NAME notifies the channel or on-call schedule with that name."""


class Comment(ResponseModel):
    """A comment on a job, run or anomaly."""

    id: str
    by: str
    at: str
    text: str


class Comments(ResponseModel):
    """The comments on one job, run or anomaly, oldest first."""

    about: str
    comments: list[Comment]
    total: int


class Said(Comments):
    """The comments on a job, run or anomaly after a new one was added."""

    not_reached: list[str]
    """Mentioned names that were not notified because they have no notification channel."""
