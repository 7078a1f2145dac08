"""From the log to this node's worker: what leads here is sent, and what was ended is stopped."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence

from engine.core.containment import contained
from engine.core.ids import ExecutionId, JobId
from engine.dispatch.dispatcher import Request
from engine.dispatch.worker import Worker
from engine.model.change import changed
from engine.model.execution import Execution, Status
from engine.model.job import Job
from engine.state.messages import Committed
from engine.state.messages.cluster import LeadershipClaimed
from engine.state.messages.executions import AttemptBegun, ExecutionEnded
from engine.state.view import View


class DispatchFeed:
    """A subscriber of the log that tells the worker.

    Args:
        view: where jobs are known.
        worker: told.
        epoch: under which this node leads now; 0 where it does not.
        is_chosen: whether a run's trace is kept even if all goes well; None where all are.
        expect_secrets: told which secrets are needed soon; it must not block.
    """

    def __init__(
        self,
        view: View,
        worker: Worker,
        epoch: Callable[[], int],
        is_chosen: Callable[[ExecutionId], bool] | None = None,
        expect_secrets: Callable[[Iterable[str]], None] = lambda _: None,
    ):
        self._view = view
        self._worker = worker
        self._epoch = epoch
        self._is_chosen = is_chosen
        self._expect_secrets = expect_secrets

    def take(self, committed: Committed) -> None:
        """Send what this leadership began, and stop what was ended; never on replayed entries."""
        epoch = self._epoch()
        requests: dict[ExecutionId, Request] = {}
        for event in committed.events:
            if type(event) is AttemptBegun:
                if epoch and event.execution.epoch == epoch:
                    job = self._view.sent_by(event.execution)
                    if job is not None:
                        try:
                            sent = changed(job, event.execution.change)
                            requests[event.execution.id] = self._request(event.execution, sent)
                        except Exception as error:
                            self._worker.fail(Request(execution=event.execution, job=job), error)
            elif type(event) is ExecutionEnded:
                if event.status is Status.CANCELLED:
                    requests.pop(event.execution.id, None)  # begun and replaced in the same entry
                    self._worker.cancel(event.execution.id)
            elif type(event) is LeadershipClaimed:
                self._worker.forget()  # what waits here is lost to that leadership, which sends it
        if requests:
            self._worker.submit(list(requests.values()))

    def ask(self, executions: Sequence[Execution]) -> None:
        """Have targets asked how far these attempts are, on which they work on."""
        requests = []
        for execution in executions:
            if (job := self._view.sent_by(execution)) is not None:
                with contained("run", execution.id):
                    requests.append(self._request(execution, changed(job, execution.change)))
        self._worker.submit(requests)

    def _request(self, execution: Execution, job: Job) -> Request:
        # What is tried again has failed, and the traces of all failures are kept.
        if (
            self._is_chosen is None
            or execution.attempt > 1
            or self._is_chosen(execution.root or execution.id)
        ):
            return Request(execution=execution, job=job)
        return Request(execution=execution, job=job, is_sampled=False)

    def expect(self, jobs: Sequence[JobId]) -> None:
        """Have the worker make ready what it can of jobs that are about to fire."""
        known = [job for job in map(self._view.job, jobs) if job is not None]
        # Heartbeats and workflows have no dispatcher; searching for one imports every protocol.
        self._worker.expect([job for job in known if job.spec.has_target])
        for secrets in {job.spec.secrets for job in known if job.spec.secrets}:
            with contained("secret", ", ".join(secrets)):
                self._expect_secrets(secrets)
