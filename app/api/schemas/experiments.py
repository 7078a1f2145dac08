"""How experiments go."""

from __future__ import annotations

from pydantic import Field

from app.api.schemas.envelope import Shape


class TrialRuns(Shape):
    """The outcomes of the runs that were due in a period."""

    runs: int = Field(description="Runs that succeeded or failed.")
    failed: int = Field(description="Runs that failed for good.")
    missed: int = Field(description="Fire times that nobody could decide in time.")
    skipped: int = Field(description="Runs that were skipped or cancelled; they count as failed.")
    unrecorded: int = Field(description="Scheduled times of which there is no record.")
    open: int = Field(description="Runs that have not started or not finished.")
    excluded: int = Field(
        description="Scheduled times that a pause, a policy or a placement kept from running."
    )
    retried: int = Field(description="Runs that needed more than one attempt.")
    late_ms: float = Field(description="99 of 100 began at most so late.")


class TrialNote(Shape):
    """What happened."""

    at: str | None
    text: str


class ExperimentStatus(Shape):
    """The latest run of an experiment."""

    experiment: str
    state: str = Field(description="new, begins, running, held, broken, unknown, stopped or off.")
    begun_at: str | None
    ends_at: str | None = Field(description="When its faults end at the latest, or did.")
    ended_at: str | None
    before: TrialRuns = Field(description="As long a time before.")
    during: TrialRuns
    notes: list[TrialNote]


class ExperimentStates(Shape):
    """All experiments."""

    experiments: list[ExperimentStatus]
    total: int


class TrialPoint(Shape):
    """How the runs went that were due in one stretch of time."""

    time: str
    runs: int
    failed: int
    missed: int
    skipped: int
    late_ms: float = Field(description="How late the latest of them began.")


class TrialFault(Shape):
    """What was broken, and from when to when."""

    since: str | None
    until: str | None = Field(description="When it ended, or will at the latest.")
    text: str


class ExperimentTimeline(Shape):
    """The latest run of an experiment over time, with as long a time before."""

    since: str | None
    until: str | None
    step_seconds: float
    points: list[TrialPoint]
    faults: list[TrialFault]
