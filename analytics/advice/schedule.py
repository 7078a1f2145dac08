"""Proposes other times for the runs that a claim is about. No run is ever dropped."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np

from analytics.advice.backtest import BackTest, backtest, latest
from analytics.advice.claims import Cause, Claim
from analytics.advice.comparison import CHANCE_MAX, MIN_RUNS, compare
from analytics.advice.job_history import JobHistory, Mask
from engine.core.clock import HOUR_US, SECOND_US
from engine.core.containment import contained
from engine.core.durations import format_duration
from engine.core.ids import JobId
from engine.timing.shift import moved

HOUR_S: Final = 3_600
FEW_HOURS: Final = 6
"""A job with more runs a day may just have more work at some hours, so only failures count."""
REMAINING_OVERLAP_MAX: Final = 0.25
"""The fraction of its overlap with another job that a move may leave."""
_PROVEN_CHANCE_MAX: Final = 0.001
BROKEN_RUNS: Final = 10
"""A job whose latest runs have failed this many times in a row needs a fix, not another time."""
_TRIED_RUNS: Final = 2
_LISTED_TIMES_MAX: Final = 3


@dataclass(frozen=True, slots=True, kw_only=True)
class ProposedMove:
    """A schedule in which the fire times `times_s` of the day are `shift_s` seconds later.

    `backtest` is set if the job has already done better at the new times. Otherwise it takes a
    trial to know.
    """

    schedule: str
    times_s: tuple[int, ...]
    shift_s: int
    backtest: BackTest | None

    @property
    def new_times_s(self) -> list[int]:
        """The times of day that the runs move to, in seconds after midnight."""
        return [time + self.shift_s for time in self.times_s]

    @property
    def summary(self) -> str:
        """The move in words."""
        if len(self.times_s) > _LISTED_TIMES_MAX:
            direction = "later" if self.shift_s > 0 else "earlier"
            return f"run {format_duration(abs(self.shift_s) * SECOND_US)} {direction}"
        return f"run at {_clock(self.new_times_s)} instead of {_clock(self.times_s)}"


@dataclass(frozen=True, slots=True, kw_only=True)
class ScheduleAdvice:
    """A job's claim, and the moves that would avoid its cause, the best first."""

    claim: Claim
    moves: list[ProposedMove]


def advise_schedules(claims: Sequence[Claim]) -> dict[JobId, ScheduleAdvice]:
    """Return at most one piece of advice for each job.

    Jobs with more to gain choose first. Of two jobs that slow each other down, only one moves,
    and the jobs of one target are sent to different hours.
    """
    bad_hours = defaultdict(set)
    for claim in claims:
        if claim.cause in (Cause.HOUR, Cause.TARGET):
            bad_hours[_target(claim.history)].add(_utc_hour(claim, 0))
    current = list(filter(_can_be_avoided, claims))
    current.sort(key=lambda claim: (-claim.cause, claim.prediction.gain), reverse=True)
    advice: dict[JobId, ScheduleAdvice] = {}
    taken: dict[str, Counter[int]] = defaultdict(Counter)
    for claim in current:
        job, target = claim.history.job, _target(claim.history)
        other = advice.get(claim.neighbour.job.id) if claim.neighbour else None
        if job.id in advice or (other and other.claim.neighbour is claim.history):
            continue
        with contained("job", job.id):
            if moves := _rank(claim, list(_moves(claim)), bad_hours[target], taken[target]):
                advice[job.id] = ScheduleAdvice(claim=claim, moves=moves)
                taken[target][_utc_hour(claim, moves[0].shift_s)] += 1
    return advice


def _target(history: JobHistory) -> str:
    return history.job.target or history.job.id


def _utc_hour(claim: Claim, shift_s: int) -> int:
    at_us = claim.history.runs.at_us[claim.affected][-1]
    return int((at_us + shift_s * SECOND_US) // HOUR_US % 24)


def _can_be_avoided(claim: Claim) -> bool:
    """Return whether the trouble still occurs under the current schedule, and a move may help."""
    history = claim.history
    if claim.cause is Cause.EDIT or history.job.is_external or not history.schedule_times_s:
        return False
    affected = claim.affected & history.ran_at(history.schedule_times_s)
    is_recent = latest(np.ones(len(affected), dtype=bool))
    if (
        affected.sum() < MIN_RUNS
        or not (affected & is_recent).any()
        or history.runs.failed[-BROKEN_RUNS:].all()
    ):
        return False
    if history.job.is_balanced and (claim.neighbour or history).job.is_balanced:
        return False  # the balancer spreads these jobs out within their windows
    is_frequent = claim.cause is Cause.HOUR and len(history.schedule_times_s) > FEW_HOURS
    if is_frequent and (claim.chance > 2 * CHANCE_MAX or claim.chance_of("failures") >= 1):
        return False
    for witness, compared, chosen in claim.evidence.selections[:1]:
        others = compared & ~chosen
        if others.any() and not compare(witness.runs, latest(chosen), latest(others)).looks_worse:
            return False
    return True


def _moves(claim: Claim) -> Iterator[ProposedMove]:
    """Yield the moves that avoid a claim's cause, except to times that have been no better."""
    history = claim.history
    hours = _hours_to_move(claim)
    times = [time for time in history.schedule_times_s if time // HOUR_S in hours]
    if not times:
        return
    current = history.ran_at(times)
    for shift_s in _shifts(claim, times):
        timing = moved(history.job.timing, hours, shift_s)
        if timing is None or (claim.neighbour and _still_overlaps(claim, current, shift_s)):
            continue
        tried, test = history.ran_at([time + shift_s for time in times]) & ~current, None
        if (spared := tried & claim.applies(-shift_s)).sum() >= _TRIED_RUNS:
            comparison = compare(history.runs, current & claim.affected, spared)
            if compare(history.runs, current, tried).chance <= _PROVEN_CHANCE_MAX:
                test = backtest(history.runs, current, tried)
            if not (test.holds if test else comparison.looks_worse):
                continue
        yield ProposedMove(
            schedule=timing.text, times_s=tuple(times), shift_s=shift_s, backtest=test
        )


def _hours_to_move(claim: Claim) -> set[int]:
    history = claim.history
    if history.gap_s < HOUR_S:
        return set(range(24))
    counts = {
        time // HOUR_S: int((claim.affected & history.ran_at([time])).sum())
        for time in history.schedule_times_s
    }
    return {hour for hour, count in counts.items() if 2 * count > max(counts.values())}


def _shifts(claim: Claim, times: list[int]) -> set[int]:
    """Return the shifts in seconds to consider."""
    history = claim.history
    gap_s = history.gap_s
    if gap_s <= HOUR_S and claim.cause is not Cause.NEIGHBOUR:
        return {HOUR_S // 2} if gap_s == HOUR_S else set()
    step_s = next(step for step in (HOUR_S, 300, 60, 1) if gap_s > step or step == 1)
    shifts = {sign * shift for shift in range(step_s, gap_s, step_s) for sign in (1, -1)}
    if len(times) == 1:  # also the times at which the job used to run
        minutes, counts = np.unique(history.times_s // 60 * 60, return_counts=True)
        shifts |= set((minutes[counts >= MIN_RUNS] - times[0]).tolist())
    return {shift for shift in shifts if step_s <= abs(shift) < gap_s}


def _still_overlaps(claim: Claim, current: Mask, shift_s: int) -> bool:
    remaining = claim.applies(shift_s) & current
    return bool(remaining.sum() > REMAINING_OVERLAP_MAX * (claim.affected & current).sum())


def _rank(
    claim: Claim, moves: list[ProposedMove], bad_hours: set[int], taken: Counter[int]
) -> list[ProposedMove]:
    """Order moves: proven ones, then the nearest. A later time is safer, as inputs are ready."""

    def cost(move: ProposedMove) -> tuple[bool, bool, float, bool]:
        hour = _utc_hour(claim, move.shift_s)
        crowding_s = HOUR_S * taken[hour] if abs(move.shift_s) >= HOUR_S else 0
        is_bad = hour in bad_hours and abs(move.shift_s) >= HOUR_S
        return move.backtest is None, is_bad, abs(move.shift_s) + crowding_s, move.shift_s < 0

    return sorted(moves, key=cost)


def _clock(times_s: Sequence[int]) -> str:
    return ", ".join(
        f"{time // HOUR_S:02}:{time // 60 % 60:02}" + (f":{time % 60:02}" if time % 60 else "")
        for time in times_s
    )
