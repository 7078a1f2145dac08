"""Buffers finished attempts and runs from the Raft log until their spans are built.

Each log entry is handled only by the node that owned scheduling when it was committed. Each run is
therefore exported once, and not again when a node replays its log at startup. The buffer is lost if
that node dies. All IDs in a trace derive from the ID of its run, or of the outermost workflow run.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import Final, NamedTuple

from engine.core.ids import ExecutionId
from engine.model.jobs.job import Job
from engine.model.runs.execution import AttemptResult, Execution, Status
from engine.model.workflows.workflow import StepStatus
from engine.state.messages import Committed
from engine.state.messages.executions import AttemptEnded, ExecutionEnded, RetryScheduled
from engine.state.messages.workflows import StepSettled
from engine.state.rules.steps import FINAL
from engine.state.view import View

QUEUE_SIZE_MAX: Final = 10_000
"""Capacity of each queue (failures, successes). When it is full, the oldest are dropped."""


class TraceRecord(NamedTuple):
    """A finished attempt to trace, and its run if that has finished too.

    `result` is None if the run ended without an attempt in progress. If `step` is set, the
    record is that of a step without a run of its own, and `execution` is its workflow run.
    """

    job: Job
    execution: Execution
    result: AttemptResult | None
    run: ExecutionEnded | None
    step: StepSettled | None = None


class TraceBuffer:
    """A Raft log subscriber that queues finished attempts and runs for tracing.

    Args:
        view: the cluster state, which has the latest leadership epoch.
        epoch: returns the epoch of this node's leadership, or 0 if it is not the leader.
        is_chosen: returns whether to sample a run that succeeded on its first attempt. None keeps
            all.
    """

    def __init__(
        self,
        view: View,
        epoch: Callable[[], int],
        is_chosen: Callable[[ExecutionId], bool] | None = None,
    ):
        self._view = view
        self._epoch = epoch
        self._is_sampled = is_chosen
        self._own_epoch = 0
        # Separate queues, so that many successes never push out a failure.
        self._failures: deque[TraceRecord] = deque(maxlen=QUEUE_SIZE_MAX)
        self._successes: deque[TraceRecord] = deque(maxlen=QUEUE_SIZE_MAX)
        self._failed_steps: dict[ExecutionId, ExecutionId] = {}
        """The outermost workflow run of each step that failed recently."""
        self._parents: dict[ExecutionId, ExecutionId] = {}
        """The outermost run of each such step's parent, whose spans are kept despite sampling."""
        self.dropped = 0
        """The number of records dropped because a queue was full."""

    def on_committed(self, committed: Committed) -> None:
        """Queue the finished attempts of a log entry.

        Runs in the tick thread, so it does little.
        """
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
                self._enqueue(
                    self._failures,
                    TraceRecord(attempt.job, attempt.execution, attempt.result, None),
                )
            elif type(event) is StepSettled and event.settled.status in FINAL:
                self._step_ended(event, committed)

    def _step_ended(self, step: StepSettled, committed: Committed) -> None:
        # The same log entry may have ended the workflow run.
        ended = (event.execution for event in committed.events if type(event) is ExecutionEnded)
        run = self._view.execution(step.settled.run) or next(
            (run for run in ended if run.id == step.settled.run), None
        )
        if run is None:
            return
        record, root = TraceRecord(step.job, run, None, None, step), run.root or run.id
        if step.settled.status in (StepStatus.FAILED, StepStatus.CANCELLED):
            self._enqueue(self._failures, record)
            _remember(self._parents, run.id, root)
        elif self._is_sampled is None or self._is_sampled(root):
            self._enqueue(self._successes, record)

    def _run_ended(self, run: ExecutionEnded, attempt: AttemptEnded | None) -> None:
        execution, result = run.execution, run.result
        if attempt is not None and attempt.execution.id == execution.id:
            result = attempt.result  # including a cancelled attempt
        ended = TraceRecord(run.job, execution, result, run)
        if (
            run.status is not Status.SUCCESS
            or execution.attempt > 1
            or execution.id in self._parents
        ):
            self._enqueue(self._failures, ended)
        elif self._is_sampled is None or self._is_sampled(execution.root or execution.id):
            self._enqueue(self._successes, ended)

    def _enqueue(self, queue: deque[TraceRecord], ended: TraceRecord) -> None:
        if len(queue) == QUEUE_SIZE_MAX:
            self.dropped += 1
        queue.append(ended)
        execution = ended.execution
        if execution.root and execution.part and queue is self._failures:
            _remember(self._failed_steps, execution.id, execution.root)
            _remember(self._parents, execution.part.run, execution.root)

    def root_of(self, run: ExecutionId) -> ExecutionId:
        """Return the root run of the trace that contains a recently failed run."""
        return self._failed_steps.get(run, run)

    def next(self, most: int) -> list[TraceRecord]:
        """Remove and return up to `most` attempts and runs queued for tracing, failures first."""
        records: list[TraceRecord] = []
        for queue in (self._failures, self._successes):
            while queue and len(records) < most:
                records.append(queue.popleft())
        return records

    def __len__(self) -> int:
        return len(self._failures) + len(self._successes)


def _remember(roots: dict[ExecutionId, ExecutionId], run: ExecutionId, root: ExecutionId) -> None:
    roots[run] = root
    if len(roots) > QUEUE_SIZE_MAX:
        del roots[next(iter(roots))]
