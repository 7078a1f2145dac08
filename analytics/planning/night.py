"""The planner's input and result. Times are in slots."""

from __future__ import annotations

from typing import Final, NamedTuple

from msgspec import Struct, field

FEW_RUNS: Final = 4 * 7
"""A job with more runs in a week is only ordered among the jobs that run equally often."""


class NightJob(Struct, frozen=True, kw_only=True):
    """A job with its runs in the planned week.

    Attributes:
        fires: the fire times.
        starts: when the runs start with the present schedule, unless they have to wait.
        delays: by how much the fire times may move. Without any, the job stays as it is.
        durations: the duration of each recent night's run, the latest first.
        machine: the machine or target whose load it adds to, or "" if that is of no interest.
        demands: how much of the measure each of those runs used.
        upstream: the jobs that it waits for, which come earlier in the list.
        deadlines: by name, the time by which each run must have ended.
        is_observed: whether its runs repeat the past week exactly, as those of steps do. Then
            `durations` and `demands` have one value for each run.
        workflow: the job as whose step it runs. Its `starts` then count from that job's `fires`.
        is_follower: whether it has the fire times of its latest upstream job, wherever that moves.
        is_ordered: whether it keeps its place before and after the other such jobs.
        has_runs: whether its durations were measured.
        clock_shifts: how much later daylight saving makes it fire, in each week of the next year.
        skipped_hour: how long after the start of the hour that its clocks skip in spring it fires,
            and the length of that hour.
    """

    name: str
    fires: list[int]
    starts: list[float]
    durations: list[float]
    machine: str
    delays: list[int] = []
    demands: list[float] = field(default_factory=lambda: [1.0])
    semaphores: tuple[str, ...] = ()
    upstream: tuple[str, ...] = ()
    deadlines: dict[str, list[int]] = {}
    is_observed: bool = False
    workflow: str = ""
    is_follower: bool = False
    is_ordered: bool = True
    has_runs: bool = True
    clock_shifts: tuple[int, ...] = ()
    skipped_hour: tuple[int, int] = (0, 0)


class Night(Struct, frozen=True, kw_only=True):
    """A request to minimize each machine's peak or, with `peak`, to finish earliest below it.

    Attributes:
        others: further jobs, which matter only for their place in the order.
        reorder: whether a job may start before the end of one that it now follows.
        has_finish_time: whether the jobs' deadlines say how late the night may end.
    """

    jobs: list[NightJob]
    others: list[NightJob] = []
    reorder: bool = False
    has_finish_time: bool = False
    permits: dict[str, int] = {}
    peak: float | None = None
    seconds: float = 12.0


class ReplayedRun(NamedTuple):
    job: str
    start: float
    end: float
    load: float


class Replay(Struct, frozen=True, kw_only=True):
    """How the recent nights would have gone with some start times.

    Attributes:
        peaks: for each machine, its peak in each night, in the hours in which a movable job runs
            or may run. Without such a job, all hours count.
        moved_peaks: for each machine, its highest load while a job with a delay is running.
        ends: for each night, when the last job ended that may move, or follows one. Of several
            runs on one day, only that nearest to the busiest time counts.
        deadlines: for each deadline, the share of nights in which it was met.
        runs: the runs of each night of the latest week.
    """

    peaks: dict[str, list[float]]
    moved_peaks: dict[str, float]
    ends: list[float]
    deadlines: dict[str, float]
    runs: list[list[ReplayedRun]]


class NightPlan(Struct, frozen=True, kw_only=True):
    """The delays by job, or the constraints that conflict. A small gain gives neither.

    Attributes:
        queued: the jobs that stay in place, because they have to queue for a semaphore anyway.
        out_of_order: the jobs that stay outside their hours, because they would pass another job.
        is_held_by_order: whether the order ruled out some start times.
        reversed: the first pairs of a job and one that no longer follows it, of `reversed_total`.
        nights_above: the replayed nights in which the plan exceeds the requested peak.
        peak: the sum of the machines' expected peaks. No plan that ends as early is below `bound`.
    """

    before: Replay
    after: Replay
    delays: dict[str, int] = {}
    conflicts: list[str] = []
    queued: list[str] = []
    out_of_order: list[str] = []
    is_held_by_order: bool = False
    reversed: list[tuple[str, str]] = []
    reversed_total: int = 0
    nights_above: int = 0
    peak: float = 0.0
    bound: float = 0.0
