"""Ended attempts and runs, as the log tells them, until their spans are made.

Each entry is heard by the one node that owned scheduling when it was committed: each run is told
once, and nothing again when a node reads its log after a start. What waits here when that node dies
is lost. All ids of a trace follow from the id of its run, or of the outermost workflow run.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import Final, NamedTuple

from engine.core.ids import ExecutionId
from engine.model.execution import AttemptResult, Execution, Status
from engine.model.job import Job
from engine.state.messages import Committed
from engine.state.messages.executions import AttemptEnded, ExecutionEnded, RetryScheduled
from engine.state.view import View

KEPT_MAX: Final = 10_000
"""So many wait of each kind; the latest matter most, so the oldest make room."""


class Ended(NamedTuple):
    """An attempt that is over, and its run where that is over, too.

    `result` is None where a run ended that had no attempt under way.
    """

    job: Job
    execution: Execution
    result: AttemptResult | None
    run: ExecutionEnded | None


class EndedRuns:
    """A subscriber of the log.

    Args:
        view: where the latest claim of leadership is known.
        epoch: under which this node leads; 0 where it does not.
        is_chosen: whether a run is kept that went well at once; None where all are.
    """

    def __init__(
        self,
        view: View,
        epoch: Callable[[], int],
        is_chosen: Callable[[ExecutionId], bool] | None = None,
    ):
        self._view = view
        self._epoch = epoch
        self._is_chosen = is_chosen
        self._own_epoch = 0
        # Apart, so that many successes never push out a failure.
        self._failures: deque[Ended] = deque(maxlen=KEPT_MAX)
        self._successes: deque[Ended] = deque(maxlen=KEPT_MAX)
        self._failed_steps: dict[ExecutionId, ExecutionId] = {}
        """The outermost workflow run of each step that failed recently."""
        self._parents: dict[ExecutionId, ExecutionId] = {}
        """The same for the parents of those steps, whose spans are kept whatever the sampling."""
        self.dropped = 0
        """How many had to make room."""

    def take(self, committed: Committed) -> None:
        """Hear one entry; in the tick thread, so only what is needed is kept."""
        if not committed.events:
            return
        self._own_epoch = self._epoch() or self._own_epoch
        if not self._own_epoch or self._own_epoch != self._view.epoch:
            return
        attempt: AttemptEnded | None = None
        for event in committed.events:
            if type(event) is AttemptEnded:
                attempt = event
            elif type(event) is ExecutionEnded:
                self._run_ended(event, attempt)
            elif type(event) is RetryScheduled and attempt is not None:
                self._keep(
                    self._failures, Ended(attempt.job, attempt.execution, attempt.result, None)
                )

    def _run_ended(self, run: ExecutionEnded, attempt: AttemptEnded | None) -> None:
        execution, result = run.execution, run.result
        if attempt is not None and attempt.execution.id == execution.id:
            result = attempt.result  # also of one that was cancelled
        ended = Ended(run.job, execution, result, run)
        if (
            run.status is not Status.SUCCESS
            or execution.attempt > 1
            or execution.id in self._parents
        ):
            self._keep(self._failures, ended)
        elif self._is_chosen is None or self._is_chosen(execution.root or execution.id):
            self._keep(self._successes, ended)

    def _keep(self, where: deque[Ended], ended: Ended) -> None:
        if len(where) == KEPT_MAX:
            self.dropped += 1
        where.append(ended)
        execution = ended.execution
        if execution.root and execution.part and where is self._failures:
            _remember(self._failed_steps, execution.id, execution.root)
            _remember(self._parents, execution.part.run, execution.root)

    def root_of(self, run: ExecutionId) -> ExecutionId:
        """The run whose trace contains a run that failed recently."""
        return self._failed_steps.get(run, run)

    def next(self, most: int) -> list[Ended]:
        """The next ones, at most so many, failures first; they are forgotten here."""
        found: list[Ended] = []
        for where in (self._failures, self._successes):
            while where and len(found) < most:
                found.append(where.popleft())
        return found

    def __len__(self) -> int:
        return len(self._failures) + len(self._successes)


def _remember(roots: dict[ExecutionId, ExecutionId], run: ExecutionId, root: ExecutionId) -> None:
    roots[run] = root
    if len(roots) > KEPT_MAX:
        del roots[next(iter(roots))]
