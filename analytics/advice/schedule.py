"""Proposes other times for the runs that a suspect affects. No run is ever dropped."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np

from analytics.advice.backtest import BackTest, backtest, latest
from analytics.advice.comparison import MIN_RUNS, compare
from analytics.advice.gains import Gain, suspect_gain
from analytics.advice.job_history import JobHistory, Mask
from analytics.advice.suspects import Cause, Suspect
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
    """A job's suspect, what avoiding it would save, and the moves that would, the best first."""

    suspect: Suspect
    gain: Gain
    moves: list[ProposedMove]


def advise_schedules(suspects: Sequence[Suspect]) -> dict[JobId, ScheduleAdvice]:
    """Return at most one piece of advice for each job.

    Jobs with more to gain choose first. Of two jobs that slow each other down, only one moves,
    and the jobs of one target are sent to different hours.
    """
    bad_hours = defaultdict(set)
    for suspect in suspects:
        if suspect.cause in (Cause.HOUR, Cause.TARGET):
            bad_hours[_target(suspect.history)].add(_utc_hour(suspect, 0))
    current = [(suspect, suspect_gain(suspect)) for suspect in filter(_can_be_avoided, suspects)]
    current.sort(key=lambda pair: (-pair[0].cause, pair[1]), reverse=True)
    advice: dict[JobId, ScheduleAdvice] = {}
    taken: dict[str, Counter[int]] = defaultdict(Counter)
    for suspect, gain in current:
        job, target = suspect.history.job, _target(suspect.history)
        other = advice.get(suspect.neighbour.job.id) if suspect.neighbour else None
        if job.id in advice or (other and other.suspect.neighbour is suspect.history):
            continue
        with contained("job", job.id):
            if moves := _rank(suspect, list(_moves(suspect)), bad_hours[target], taken[target]):
                advice[job.id] = ScheduleAdvice(suspect=suspect, gain=gain, moves=moves)
                taken[target][_utc_hour(suspect, moves[0].shift_s)] += 1
    return advice


def _target(history: JobHistory) -> str:
    return history.job.target or history.job.id


def _utc_hour(suspect: Suspect, shift_s: int) -> int:
    at_us = suspect.history.runs.at_us[suspect.affected][-1]
    return int((at_us + shift_s * SECOND_US) // HOUR_US % 24)


def _can_be_avoided(suspect: Suspect) -> bool:
    """Return whether the trouble still occurs under the current schedule, and a move may help."""
    history = suspect.history
    if suspect.cause is Cause.EDIT or history.job.is_external or not history.schedule_times_s:
        return False
    affected = suspect.affected & history.ran_at(history.schedule_times_s)
    is_recent = latest(np.ones(len(affected), dtype=bool))
    if affected.sum() < MIN_RUNS or not (affected & is_recent).any():
        return False
    if history.job.is_balanced and (suspect.neighbour or history).job.is_balanced:
        return False  # the balancer spreads these jobs out within their windows
    if suspect.cause is Cause.HOUR and len(history.schedule_times_s) > FEW_HOURS:
        comparison = suspect.comparison
        if not comparison.is_worse or comparison.failing_chance >= 1:
            return False
    for witness, compared, chosen in suspect.evidence.selections[:1]:
        others = compared & ~chosen
        if others.any() and not compare(witness.runs, latest(chosen), latest(others)).looks_worse:
            return False
    return True


def _moves(suspect: Suspect) -> Iterator[ProposedMove]:
    """Yield the moves that avoid a suspect, except to times that have been no better."""
    history = suspect.history
    hours = _hours_to_move(suspect)
    times = [time for time in history.schedule_times_s if time // HOUR_S in hours]
    if not times:
        return
    current = history.ran_at(times)
    for shift_s in _shifts(suspect, times):
        timing = moved(history.job.timing, hours, shift_s)
        if timing is None or _still_overlaps(suspect, current, shift_s):
            continue
        tried, test = history.ran_at([time + shift_s for time in times]) & ~current, None
        if tried.sum() >= _TRIED_RUNS:
            comparison = compare(history.runs, current, tried)
            if comparison.chance <= _PROVEN_CHANCE_MAX:
                test = backtest(history.runs, current, tried)
            if not (test.holds if test else comparison.looks_worse):
                continue
        yield ProposedMove(
            schedule=timing.text, times_s=tuple(times), shift_s=shift_s, backtest=test
        )


def _hours_to_move(suspect: Suspect) -> set[int]:
    history = suspect.history
    if history.gap_s < HOUR_S:
        return set(range(24))
    counts = {
        time // HOUR_S: int((suspect.affected & history.ran_at([time])).sum())
        for time in history.schedule_times_s
    }
    return {hour for hour, count in counts.items() if 2 * count > max(counts.values())}


def _shifts(suspect: Suspect, times: list[int]) -> set[int]:
    """Return the shifts in seconds to consider."""
    history = suspect.history
    gap_s = history.gap_s
    if gap_s <= HOUR_S and suspect.cause is not Cause.NEIGHBOUR:
        return {HOUR_S // 2} if gap_s == HOUR_S else set()
    step_s = next(step for step in (HOUR_S, 300, 60, 1) if gap_s > step or step == 1)
    shifts = {sign * shift for shift in range(step_s, gap_s, step_s) for sign in (1, -1)}
    if len(times) == 1:  # also the times at which the job used to run
        minutes, counts = np.unique(history.times_s // 60 * 60, return_counts=True)
        shifts |= set((minutes[counts >= MIN_RUNS] - times[0]).tolist())
    return {shift for shift in shifts if step_s <= abs(shift) < gap_s}


def _still_overlaps(suspect: Suspect, current: Mask, shift_s: int) -> bool:
    if suspect.neighbour is None:
        return False
    history = suspect.history
    starts_us = history.started_us[history.is_scheduled][current] + shift_s * SECOND_US
    remaining = suspect.neighbour.is_running(starts_us, max(1, history.usual_us))
    return bool(remaining.sum() > REMAINING_OVERLAP_MAX * (suspect.affected & current).sum())


def _rank(
    suspect: Suspect, moves: list[ProposedMove], bad_hours: set[int], taken: Counter[int]
) -> list[ProposedMove]:
    """Order moves: proven ones, then the nearest. A later time is safer, as inputs are ready."""

    def cost(move: ProposedMove) -> tuple[bool, bool, float, bool]:
        hour = _utc_hour(suspect, move.shift_s)
        crowding_s = HOUR_S * taken[hour] if abs(move.shift_s) >= HOUR_S else 0
        is_bad = hour in bad_hours and abs(move.shift_s) >= HOUR_S
        return move.backtest is None, is_bad, abs(move.shift_s) + crowding_s, move.shift_s < 0

    return sorted(moves, key=cost)


def _clock(times_s: Sequence[int]) -> str:
    return ", ".join(
        f"{time // HOUR_S:02}:{time // 60 % 60:02}" + (f":{time % 60:02}" if time % 60 else "")
        for time in times_s
    )
