"""The timeline of a run's recorded steps, for one job or for all steps of a workflow.

A position is the index of a moment in the timeline, from 0. What an editor calls a thread is the
run of one job.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import datetime
from functools import cached_property
from typing import NamedTuple

from analytics.replay.breakpoints import Breakpoint, stops
from analytics.replay.frames import frame_of
from analytics.replay.recording import Recording
from analytics.replay.state import Step
from app.features.replay.debugger.job_text import JobText


class Thread(NamedTuple):
    """The run of one job in the debugger. `node` is its step in the workflow `document`.

    `sources` has the files of the job's code in which the run has recorded frames.
    """

    name: str
    recording: Recording
    document: JobText
    node: str = ""
    sources: Mapping[str, JobText] = {}

    def location(self, step: Step) -> tuple[JobText, int]:
        """Return the document and the line that a recorded step points to."""
        if (frame := frame_of(step)) and frame.file in self.sources:
            return self.sources[frame.file], frame.line
        return self.document, self.document.line_of(step, self.node)


class Moment(NamedTuple):
    """One recorded step in the timeline, as a thread index and a step index, both from 0."""

    thread: int
    step: int


class Trail:
    """The steps of several threads merged into one timeline, which is never empty."""

    def __init__(self, threads: Sequence[Thread]):
        self.threads = tuple(threads)
        timed = [
            (timestamp, thread, step)
            for thread, run in enumerate(self.threads)
            for step, timestamp in enumerate(_times(run.recording.steps))
        ]
        self.moments = [Moment(thread, step) for _, thread, step in sorted(timed)]
        self._positions: list[list[int]] = [[] for _ in self.threads]
        for position, moment in enumerate(self.moments):
            self._positions[moment.thread].append(position)

    def __len__(self) -> int:
        return len(self.moments)

    @property
    def documents(self) -> list[JobText]:
        """The distinct job documents and source files of all threads, in a stable order."""
        used = (each for run in self.threads for each in (run.document, *run.sources.values()))
        return list({document.path: document for document in used}.values())

    def steps_taken(self, thread: int, position: int) -> int:
        """Return how many steps a debugger thread has taken at a position in the timeline."""
        return bisect_right(self._positions[thread], position)

    def position_of(self, thread: int, step: int) -> int:
        """Return the timeline position of a debugger thread's step, where steps count from 1."""
        return self._positions[thread][step - 1]

    def next(self, thread: int, position: int) -> int:
        """Return the position of a thread's next step or, if it has none, of any thread's."""
        step_count, positions = self.steps_taken(thread, position), self._positions[thread]
        return (
            positions[step_count]
            if step_count < len(positions)
            else min(position + 1, len(self) - 1)
        )

    def before(self, thread: int, place: int) -> int:
        """Return the position of a thread's previous step or, if it has none, of any thread's."""
        step_count, positions = self.steps_taken(thread, place), self._positions[thread]
        earlier = (
            step_count - 1 if step_count and positions[step_count - 1] == place else step_count
        )
        return positions[earlier - 1] if earlier else max(place - 1, 0)

    def after_attempt(self, thread: int, position: int) -> int:
        """Return the debugger position where a run's next attempt starts, or of its last step."""
        steps, step_count = self.threads[thread].recording.steps, self.steps_taken(thread, position)
        if step_count == len(steps):
            return self.next(thread, position)
        attempt = steps[max(step_count - 1, 0)].attempt
        later = (step.number for step in steps[step_count:] if step.attempt != attempt)
        return self.position_of(thread, next(later, len(steps)))

    def lines(self, document: JobText) -> list[int]:
        """Return the lines of a job document that recorded steps point to, in ascending order."""
        places = (place for by_place in self._places for place in by_place)
        return sorted({line for path, line in places if path == document.path})

    def matching_positions(
        self, conditions: Sequence[Breakpoint], document: JobText | None = None, line: int = 0
    ) -> list[int]:
        """Return the timeline positions at which all breakpoint conditions hold, in order.

        If a document and line are given, only steps that point to that line count.
        """
        positions: list[int] = []
        for thread, run in enumerate(self.threads):
            steps: Sequence[int] = range(1, len(run.recording) + 1)
            if document is not None:
                steps = self._places[thread].get((document.path, line), ())
            for condition in conditions:
                steps = sorted({*stops(run.recording, condition)}.intersection(steps))
            positions += (self.position_of(thread, step) for step in steps)
        return sorted(positions)

    @cached_property
    def _places(self) -> list[dict[tuple[str, int], list[int]]]:
        """For each debugger thread, the numbers of its recorded steps, by document and line."""
        by_thread = []
        for thread in self.threads:
            places = defaultdict(list)
            for step in thread.recording.steps:
                document, line = thread.location(step)
                places[document.path, line].append(step.number)
            by_thread.append(dict(places))
        return by_thread


def _times(steps: Sequence[Step]) -> list[float]:
    """Return the times of recorded steps, clamped to no earlier than their attempt's start."""
    times: list[float] = []
    for step in steps:
        timestamp = datetime.fromisoformat(step.at).timestamp() if step.at else 0.0
        times.append(max(timestamp - min(0.0, step.offset_ms) / 1000, times[-1] if times else 0.0))
    return times
