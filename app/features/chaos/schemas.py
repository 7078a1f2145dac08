"""API models for the status and results of chaos experiments."""

from __future__ import annotations

from app.api.envelope import ResponseModel


class TrialRuns(ResponseModel):
    """Outcomes of the runs that were due in one period of a chaos experiment."""

    runs: int
    """Number of runs that succeeded or failed."""
    failed: int
    """Number of runs that failed permanently."""
    missed: int
    """Number of fire times that the cluster did not process in time."""
    skipped: int
    """Number of runs that were skipped or cancelled. They count as failed."""
    unrecorded: int
    """Number of fire times of which there is no record."""
    open: int
    """Number of runs that have not started or not finished."""
    excluded: int
    """Number of fire times that a pause, policy or region placement prevented from running."""
    retried: int
    """Number of runs that needed more than one attempt."""
    late_ms: float
    """99th percentile of how late the runs started, in milliseconds."""


class TrialNote(ResponseModel):
    """An event that occurred during a chaos experiment."""

    at: str | None
    text: str


class ExperimentStatus(ResponseModel):
    """The status of a chaos experiment's latest run."""

    experiment: str
    state: str
    """State of the chaos experiment: new, begins (about to start), running, held (passed), broken
    (a limit was exceeded), unknown (no verdict), stopped or off (disabled).
    """
    begun_at: str | None
    ends_at: str | None
    """When the injected faults ended, or the latest time at which they will end."""
    ended_at: str | None
    before: TrialRuns
    """Outcomes of runs in an equally long period before the experiment."""
    during: TrialRuns
    notes: list[TrialNote]


class ExperimentStates(ResponseModel):
    """The status of all chaos experiments."""

    experiments: list[ExperimentStatus]
    total: int


class TrialPoint(ResponseModel):
    """Outcomes of the runs that were due in one interval of a chaos experiment's timeline."""

    time: str
    runs: int
    failed: int
    missed: int
    skipped: int
    late_ms: float
    """The longest start delay among these runs, in milliseconds."""


class TrialFault(ResponseModel):
    """A fault that a chaos experiment injected, with its start and end times."""

    since: str | None
    until: str | None
    """When the fault ended, or the latest time at which it will end."""
    text: str


class ExperimentTimeline(ResponseModel):
    """A timeline of a chaos experiment's latest run and an equally long period before it."""

    since: str | None
    until: str | None
    step_seconds: float
    points: list[TrialPoint]
    faults: list[TrialFault]
