"""Passes attempts from the Raft log to this node's dispatcher, and stops cancelled ones."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence

from msgspec import structs

from app.node.sensitive_requests import request_to_send
from engine.core.containment import contained
from engine.core.ids import ExecutionId, JobId
from engine.dispatch.dispatcher import Request
from engine.dispatch.worker import Worker
from engine.model.jobs.job import Job
from engine.model.runs.execution import Execution, Status
from engine.state.messages import Committed
from engine.state.messages.cluster import LeadershipClaimed
from engine.state.messages.executions import AttemptBegun, ExecutionEnded
from engine.state.messages.workers import AttemptLeased
from engine.state.view import View

_CANCELLED = Status.CANCELLED


class DispatchFeed:
    """Raft log subscriber that tells the dispatch worker which attempts to send or stop.

    Args:
        view: the state in which jobs are looked up.
        worker: the dispatch worker that sends the attempts.
        epoch: returns this node's current leadership epoch, or 0 if it is not the leader.
        is_chosen: returns whether a run's trace is kept even if the run succeeds. None keeps all
            traces.
        expect_secrets: called with the secrets that will be needed soon. It must not block.
        on_unsent: receives the attempts that were committed after this node had stopped leading.
    """

    def __init__(
        self,
        view: View,
        worker: Worker,
        epoch: Callable[[], int],
        is_chosen: Callable[[ExecutionId], bool] | None = None,
        expect_secrets: Callable[[Iterable[str]], None] = lambda _: None,
        on_unsent: Callable[[list[Execution]], None] = lambda _: None,
    ):
        self._view = view
        self._worker = worker
        self._epoch = epoch
        self.is_chosen = is_chosen
        self._expect_secrets = expect_secrets
        self._on_unsent = on_unsent
        self._last_epoch = 0
        """The last epoch that this process has led, or 0."""

    def on_committed(self, committed: Committed) -> None:
        """Send the attempts that began in this leadership epoch, and stop cancelled ones.

        Entries that are replayed from the log never send anything.
        """
        epoch, sent_by = self._epoch(), self._view.sent_by
        if epoch:
            self._last_epoch = epoch
        elif self._last_epoch == self._view.epoch and AttemptBegun in committed.event_types:
            begun = (event.execution for event in committed.events if type(event) is AttemptBegun)
            self._on_unsent([run for run in begun if run.epoch == self._last_epoch])
        if not epoch and committed.event_types == {AttemptBegun}:
            return
        requests: dict[ExecutionId, Request] = {}
        for event in committed.events:
            # A lease in a leader's epoch asks it to track or stop work.
            if type(event) is AttemptBegun or type(event) is AttemptLeased:
                execution = event.execution
                if epoch and execution.epoch == epoch and (job := sent_by(execution)) is not None:
                    try:
                        request = self._request(execution, job)
                        if execution.id in requests and job.spec.has_session_work:
                            # Begun and stopped in one entry: the stop must find it in the queue.
                            self._worker.submit([requests.pop(execution.id), request])
                        else:
                            requests[execution.id] = request
                    except Exception as error:
                        self._worker.fail(Request(execution=execution, job=job), error)
            elif type(event) is ExecutionEnded:
                if event.status is _CANCELLED:
                    requests.pop(event.execution.id, None)  # started and replaced in the same entry
                    self._worker.cancel(event.execution.id)
            elif type(event) is LeadershipClaimed:
                self._worker.forget()  # the new leadership sends the attempts queued here
        if requests:
            self._worker.submit(list(requests.values()))

    def poll_accepted(self, executions: Sequence[Execution]) -> None:
        """Poll the targets of leased attempts for their progress, or stop their work."""
        requests = []
        for execution in executions:
            if (job := self._view.sent_by(execution)) is not None:
                with contained("run", execution.id):
                    requests.append(self._request(execution, job))
        self._worker.submit(requests)

    def _request(self, execution: Execution, job: Job) -> Request:
        if execution.change is None and job.spec.target is None and not job.spec.sealed:
            request = Request(execution=execution, job=job)
        else:
            request = request_to_send(self._view, execution, job)
        # A retry means that an attempt failed, and the traces of failures are always kept.
        if (
            self.is_chosen is None
            or execution.attempt > 1
            or self.is_chosen(execution.root or execution.id)
        ):
            return request
        return structs.replace(request, is_sampled=False)

    def expect(self, jobs: Sequence[JobId]) -> None:
        """Let the dispatch worker prepare for jobs that are about to fire."""
        due_jobs = [job for job in map(self._view.job, jobs) if job is not None]
        # Heartbeats and workflows have no dispatcher; searching for one imports every protocol.
        self._worker.expect([job for job in due_jobs if job.spec.has_target])
        for secrets in {job.spec.secrets for job in due_jobs if job.spec.secrets}:
            with contained("secret", ", ".join(secrets)):
                self._expect_secrets(secrets)
