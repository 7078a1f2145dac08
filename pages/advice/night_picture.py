"""Draws one machine's night as it is and as planned, with its load below."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Callable, Container, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from itertools import accumulate
from math import ceil, inf
from operator import attrgetter
from typing import TYPE_CHECKING, Final, NamedTuple
from zoneinfo import ZoneInfo

from app.console.panel import Element, element
from app.console.panel.parts import link, toned
from app.console.table import Link
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

ROWS_MAX: Final = 20
TICKS_MAX: Final = 5
SLOTS_PER_TICK: Final = 5
"""The load is drawn in slots, because short runs and gaps would be thin lines."""
_TICK_STEPS_S: Final = (60, 120, 300, 600, 900, 1_800, 3_600, 7_200, 10_800, 21_600)
_LOAD_WORDS: Final = {"jobs": "at once", "cpu": "cores", "memory": "GiB"}


class Run(NamedTuple):
    """A replayed run. Its times are in seconds since the epoch."""

    job: str
    start: float
    end: float
    load: float


@dataclass(frozen=True, kw_only=True)
class NightPicture:
    """The data that the two sides of the picture share.

    Attributes:
        jobs: the jobs that have a row, in order: those that move, or make up the present peak.
        hidden: the number of further jobs that run between `start` and `end`.
        peak: the highest load of both sides, which is the top of the load's axis.
    """

    before: Sequence[Run]
    after: Sequence[Run]
    jobs: Sequence[str]
    hidden: int
    start: float
    end: float
    peak: float
    measure: str
    zone: ZoneInfo

    def now(self) -> Element:
        """Draw the present start times. A click on a job opens it."""
        rows = [self._row(job, self.before, Link("job", {"id": job})) for job in self.jobs]
        return self._side(rows, self.before, "calm")

    def planned(self, kept: Container[str], toggle: Callable[[str], Link]) -> Element:
        """Draw the planned start times. A click on a moved or kept job follows its `toggle`."""
        moved = {run.job for run in {*self.after} - {*self.before}}
        rows = [
            self._row(
                job,
                self.after,
                toggle(job) if job in moved or job in kept else None,
                state="kept" if job in kept else "moved" * (job in moved),
            )
            for job in self.jobs
        ]
        return self._side(rows, self.after, "moved")

    def _side(self, rows: Sequence[Element], runs: Sequence[Run], look: str) -> Element:
        ticks = (
            element("span.tick", self._time(at), style=f"left:{self._percent(at)}%")
            for at in self._ticks()
        )
        more = toned(f"and {counted(self.hidden, 'other job')}") if self.hidden else None
        return element(
            "div.night", element("div.ticks", *ticks), *rows, more, self._load(runs, look)
        )

    def _row(self, job: str, runs: Sequence[Run], target: Link | None, state: str = "") -> Element:
        own = [run for run in runs if run.job == job and _overlaps(run, self.start, self.end)]
        bars = []
        for run in own:
            left, right = self._percent(run.start), self._percent(run.end)
            bars.append(element(f"i.{state}", style=f"left:{left}%;width:{right - left:.2f}%"))
        times = ", ".join(f"{self._time(run.start)} to {self._time(run.end)}" for run in own[:3])
        words = " · ".join(filter(None, (job, times, state)))
        note = toned("keeps its time", "info") if state == "kept" else None
        parts = element("span.name", job.partition("/")[2]), element("span.track", *bars, note)
        if target:
            return link(target, *parts, look="lane.quiet", title=words, aria_label=words)
        return element("div.lane", *parts, title=words)

    def _load(self, runs: Sequence[Run], look: str) -> Element:
        loads = _loads_between(runs, self.start, self.end)
        slots = _slot_peaks(loads, self.start, self.end, self._ticks().step / SLOTS_PER_TICK)
        steps = "".join(
            f"H{self._percent(at)}V{100 - 100 * load / (self.peak or 1):.1f}"
            for at, load in slots.items()
        )
        area = element(f"path.{look}", d=f"M0 100{steps}H100V100Z")
        drawing = element(
            "svg", area, viewBox="0 0 100 100", preserveAspectRatio="none", aria_hidden="true"
        )
        highest = f"At most {max(loads.values(), default=0):.3g} {_LOAD_WORDS[self.measure]}"
        return element("div.lane.load", element("span.name", highest), drawing)

    def _percent(self, at: float) -> float:
        return round(100 * min(1, max(0, (at - self.start) / (self.end - self.start))), 2)

    def _time(self, at: float) -> str:
        return f"{datetime.fromtimestamp(at, self.zone):%H:%M}"

    def _ticks(self) -> range:
        """Return round local times."""
        shortest = (self.end - self.start) / TICKS_MAX
        step = next((step for step in _TICK_STEPS_S if step >= shortest), _TICK_STEPS_S[-1])
        local = datetime.fromtimestamp(self.start, self.zone)
        since_midnight = 3_600 * local.hour + 60 * local.minute + local.second
        return range(int(self.start) + -since_midnight % step, int(self.end) + 1, step)


def night_picture(
    plan: types.PlannedNight, machine: str, zone: str, kept: Container[str] = ()
) -> NightPicture:
    """Return the picture of a machine that has runs in the plan."""
    before, after = (
        sorted(_run(run) for run in side["runs"] if run["machine"] == machine)
        for side in (plan["before"], plan["after"])
    )
    start, end = _shown_period(before, after)
    moved = {run.job for run in {*after} - {*before}}
    shown = [
        run
        for runs in (after, before)
        for run in sorted(runs, key=attrgetter("start"))
        if _overlaps(run, start, end)
    ]
    jobs = [*dict.fromkeys(run.job for run in shown)]
    peak_at = _peak_time(before or after)
    crowded = {run.job for run in before if run.start <= peak_at < run.end}
    relevant = [job for job in jobs if job in moved or job in kept or job in crowded]
    named = sorted(
        relevant if moved else jobs, key=lambda job: (job not in kept, job not in moved)
    )[:ROWS_MAX]
    loads = [load for runs in (before, after) for load in _loads_between(runs, start, end).values()]
    return NightPicture(
        before=before,
        after=after,
        jobs=[job for job in jobs if job in named],
        hidden=len(jobs) - len(named),
        start=start,
        end=end,
        peak=max(loads, default=0),
        measure=plan["measure"],
        zone=ZoneInfo(zone),
    )


def _run(run: types.NightRun) -> Run:
    start, end = (datetime.fromisoformat(at).timestamp() for at in (run["start"], run["end"]))
    return Run(run["job"], start, max(end, start + 0.001), run["load"])


def _overlaps(run: Run, start: float, end: float) -> bool:
    return run.end > start and run.start < end


def _loads(runs: Sequence[Run]) -> Mapping[float, float]:
    """Return the load from each time on at which it changes."""
    steps: dict[float, float] = defaultdict(float)
    for run in runs:
        steps[run.start] += run.load
        steps[run.end] -= run.load
    times = sorted(steps)
    return dict(zip(times, accumulate(steps[at] for at in times), strict=True))


def _loads_between(runs: Sequence[Run], start: float, end: float) -> Mapping[float, float]:
    return _loads([run for run in runs if _overlaps(run, start, end)])


def _slot_peaks(
    loads: Mapping[float, float], start: float, end: float, slot_s: float
) -> dict[float, float]:
    """Return the highest load in each slot of a period, by the slot's start.

    >>> _slot_peaks({0: 2, 5: 3, 6: 1, 20: 0}, 0, 30, 10)
    {0: 3, 10: 1, 20: 0}
    """
    times, values = [-inf, *loads], [0, *loads.values()]
    starts = (start + index * slot_s for index in range(ceil((end - start) / slot_s)))
    return {
        at: max(values[bisect_right(times, at) - 1 : bisect_left(times, at + slot_s)])
        for at in starts
    }


def _peak_time(runs: Sequence[Run]) -> float:
    loads = _loads(runs)
    return max(loads, key=loads.__getitem__)


def _shown_period(before: Sequence[Run], after: Sequence[Run]) -> tuple[float, float]:
    """Return the period with each moved job's run nearest to the peak, or else the peak's hour."""
    peak = _peak_time(before or after)
    nearest_last = sorted(
        zip(before, after, strict=False), key=lambda pair: -abs(pair[0].start - peak)
    )
    moved = {old.job: (old, new) for old, new in nearest_last if old != new}
    if runs := [run for pair in moved.values() for run in pair]:
        start, end = min(run.start for run in runs), max(run.end for run in runs)
        return start, max(end, start + _TICK_STEPS_S[0])
    runs = [run for run in before if run.start <= peak < run.end]
    return min([peak - 900, *(run.start for run in runs)]), max(
        [peak + 2_700, *(run.end for run in runs)]
    )
