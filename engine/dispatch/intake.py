"""Takes submitted attempts to the queue for a slot, and holds those that are not ready for it."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from operator import attrgetter

from engine.core.containment import report_item_failure
from engine.core.ids import ExecutionId
from engine.core.registry import UnknownName
from engine.dispatch.dispatcher import (
    Request,
    Unsendable,
)
from engine.dispatch.fair_queue import FairQueue
from engine.dispatch.guards.guard import Guards
from engine.dispatch.hooks import DispatchHooks
from engine.dispatch.protocol_loader import Dispatchers, ProtocolLoader
from engine.dispatch.reactor import Reactor
from engine.dispatch.response_capture import with_capture
from engine.dispatch.result_buffer import ResultBuffer
from engine.dispatch.running import RunningAttempts
from engine.dispatch.secrets.substitution import SecretPending
from engine.model.runs.execution import AttemptResult
from engine.model.targets.http_job import HTTP_JOB

_condition_of = attrgetter("job.spec.success_condition")
_metrics_of = attrgetter("job.spec.metrics")


class AttemptIntake:
    """Prepares attempts and adds them to the fair queue. Use it in the dispatch thread."""

    def __init__(
        self,
        *,
        reactor: Reactor,
        waiting: FairQueue,
        running: RunningAttempts,
        dispatchers: Dispatchers,
        loader: ProtocolLoader,
        guards: Guards,
        reports: ResultBuffer,
        hooks: DispatchHooks,
        on_results: Callable[[list[AttemptResult]], None],
    ):
        self._reactor = reactor
        self._waiting = waiting
        self._running = running
        self._dispatchers = dispatchers
        self._loader = loader
        self._guards = guards
        self._reports = reports
        self._hooks = hooks
        self._on_results = on_results
        self.awaiting: dict[ExecutionId, Request] = {}
        """Attempts that wait for a hook, a secret or their protocol's import. They hold no slot."""

    def accept(self, requests: Sequence[Request]) -> None:
        """Queue attempts, after the dispatch hooks have prepared those that need it."""
        has_hooks, direct = self._hooks.has_hooks(), []
        if not (has_hooks or any(map(_condition_of, requests)) or any(map(_metrics_of, requests))):
            self._enqueue(requests)
            return
        for request in requests:
            try:
                ready = with_capture(request, has_plugin=has_hooks and self._hooks.judges(request))
                if has_hooks and self._hooks.prepares(ready):
                    self._prepare(ready)
                else:
                    direct.append(ready)
            except Exception as error:
                self.awaiting.pop(request.execution.id, None)
                self.fail(request, error)
        self._enqueue(direct)

    def fail(self, request: Request, error: Exception) -> None:
        """Fail an attempt that was not sent because of an unexpected error."""
        report_item_failure("job", request.job.id, error)
        self._on_results([self._reports.unsendable(request, error)])

    def _prepare(self, request: Request) -> None:
        """Hold an attempt while the dispatch hooks prepare its request."""
        self.awaiting[request.execution.id] = request

        def resume(ready: Request | Unsendable) -> None:
            self._reactor.order(lambda: self._resume_attempt(request, ready))

        self._hooks.prepare(request, resume)

    def _enqueue(self, requests: Sequence[Request]) -> None:
        for request in requests:
            protocol = request.job.spec.protocol
            try:
                if protocol not in self._dispatchers and not self._loader.load(protocol):
                    self.awaiting[request.execution.id] = request
                    self._resume_attempt(request, request)
                    continue
                target = self._dispatchers[protocol].target(request)
                if request.execution.lease is not None and request.is_tracking:
                    self._track(request, target)
                elif not request.execution.failures or not self._guards.defers_retry(
                    target, request
                ):
                    self._waiting.add(request, target)
            except UnknownName as error:
                self._on_results([self._reports.unsendable(request, error)])
            except Exception as error:
                self.fail(request, error)

    def _track(self, request: Request, target: str) -> None:
        """Take over an attempt's remote work, or stop its work. This never starts any work."""
        execution = request.execution
        attempt = execution.id, execution.attempt
        is_needless = bool(execution.stop_reason) and self._has_unsent_submission(execution.id)
        is_held = self.awaiting.pop(execution.id, None) is not None
        is_held |= self._running.release_if_held(request)
        if attempt in self._running.attempts:
            if execution.stop_reason:
                self._running.stop_remote_work(request)
        elif request.job.spec.has_remote_work and not is_needless:
            self._waiting.add(request, target, is_urgent=True)
        elif is_held or execution.id in self._waiting:  # otherwise it is reported or deferred
            self._waiting.drop(execution.id)
            self._on_results([self._reports.cancelled(request)])

    def _has_unsent_submission(self, execution_id: ExecutionId) -> bool:
        """Return whether a run has yet to submit its job. Looking for that job could start it."""
        queued = self.awaiting.get(execution_id) or self._waiting.request_of(execution_id)
        if queued is None or queued.job.spec.protocol != HTTP_JOB:
            return False
        return not (queued.is_tracking or queued.execution.was_lost)

    def await_secret(self, request: Request, awaited: SecretPending) -> None:
        """Hold an attempt until its secret arrives, then queue it for a slot again."""
        self.awaiting[request.execution.id] = request

        def resume(error: str) -> None:
            ready = Unsendable(error) if error else request
            self._reactor.order(lambda: self._resume_attempt(request, ready))

        awaited.then(resume)

    def _resume_attempt(self, request: Request, ready: Request | Unsendable) -> None:
        if self.awaiting.get(request.execution.id) is not request:
            return  # cancelled, or leadership was lost
        if isinstance(ready, Unsendable):
            self._on_results([self._reports.unsendable(request, ready)])
        elif self._loader.load(protocol := ready.job.spec.protocol):
            self._enqueue([ready])
        else:
            self._loader.call_when_loaded(protocol, partial(self._resume_attempt, request, ready))
            return
        self.awaiting.pop(request.execution.id, None)
