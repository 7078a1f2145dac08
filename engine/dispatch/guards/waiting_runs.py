"""The leader's index of the runs that wait for their targets."""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Callable, Iterable, Iterator
from heapq import heappop, heappush
from itertools import count
from typing import Final

from engine.core.ids import ExecutionId, Instant
from engine.model.runs.execution import Execution
from engine.state.view import View

SAMPLE_MAX: Final = 2_000
"""The most runs that a round takes from the overdue ones, one queue, or the rotation."""

type _Entry = tuple[int, ExecutionId]
"""A run's position in order of age, and its ID."""


class WaitingRuns:
    """Selects the waiting runs to examine in a round, so that a backlog does not slow rounds down.

    With up to `SAMPLE_MAX` open runs, every round examines all waiting runs. Otherwise, the index
    lasts one round for every `SAMPLE_MAX` open runs, and is then rebuilt. Its entries are hints:
    each is checked against the state, and is dropped if its run no longer waits.
    """

    def __init__(self, view: View):
        self._view = view
        self._positions = count()
        self._queues: defaultdict[tuple[str, bool], deque[_Entry]] = defaultdict(deque)
        """The runs by target, and by whether they are retries, oldest first."""
        self._deadlines: list[tuple[Instant, _Entry]] = []
        self._rotation: deque[_Entry] = deque()
        self._rounds_until_rebuild = 0
        self._is_built = False

    def add(self, runs: Iterable[Execution | None]) -> None:
        """Add those of the runs that wait for a target."""
        for run in runs:
            if run is not None and run.awaits:
                entry = next(self._positions), run.id
                self._queues[run.awaits, run.failures > 0].append(entry)
                self._rotation.append(entry)
                heappush(self._deadlines, (run.due_us, entry))

    def sample(self, now: Instant, may_start: Callable[[str, bool], bool]) -> list[Execution]:
        """Return the waiting runs to examine in this round, oldest first.

        These are the overdue runs, the oldest runs of targets with capacity, and the next runs of a
        rotation through all of them, which finds those that no longer need to wait.

        Args:
            now: the log's time.
            may_start: returns whether a target has capacity for a run, or for a retry if the second
                argument is true.
        """
        if self._is_built and not self._rotation:
            self._queues.clear()
            self._deadlines.clear()
            return []
        if self._rounds_until_rebuild <= 0:
            self._rebuild()
        self._rounds_until_rebuild -= 1
        entries = [*self._overdue(now), *self._oldest(may_start), *self._rotate()]
        runs = map(self._waiting_run, dict.fromkeys(run_id for _, run_id in sorted(entries)))
        return [run for run in runs if run is not None]

    def _rebuild(self) -> None:
        runs = self._view.open_executions()
        self._queues.clear()
        self._deadlines.clear()
        self._rotation.clear()
        self.add(runs)
        self._rounds_until_rebuild = -(-len(runs) // SAMPLE_MAX)
        self._is_built = True

    def _waiting_run(self, run_id: ExecutionId) -> Execution | None:
        run = self._view.execution(run_id)
        return run if run is not None and run.awaits else None

    def _overdue(self, now: Instant) -> list[_Entry]:
        deadlines = self._deadlines
        overdue: list[tuple[Instant, _Entry]] = []
        while deadlines and deadlines[0][0] <= now and len(overdue) < SAMPLE_MAX:
            due_us, entry = heappop(deadlines)
            if (run := self._waiting_run(entry[1])) and run.due_us == due_us:
                overdue.append((due_us, entry))
        for deadline in overdue:  # they stay until their runs have ended
            heappush(deadlines, deadline)
        return [entry for _, entry in overdue]

    def _oldest(self, may_start: Callable[[str, bool], bool]) -> Iterator[_Entry]:
        # Each queue supplies more runs than a round starts, so none from the rotation overtakes.
        for queue in [queue for key, queue in self._queues.items() if queue and may_start(*key)]:
            entries = self._pop_waiting(queue, SAMPLE_MAX)
            queue.extendleft(reversed(entries))
            yield from entries

    def _rotate(self) -> list[_Entry]:
        entries = self._pop_waiting(self._rotation, SAMPLE_MAX)
        self._rotation.extend(entries)
        return entries

    def _pop_waiting(self, queue: deque[_Entry], most: int) -> list[_Entry]:
        """Remove and return the first `most` entries whose runs still wait."""
        entries: list[_Entry] = []
        while queue and len(entries) < most:
            entry = queue.popleft()
            if self._waiting_run(entry[1]):
                entries.append(entry)
        return entries
