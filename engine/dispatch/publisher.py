"""Base class for message brokers whose clients confirm a message by callback."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Protocol

from engine.core.clock import Clock
from engine.dispatch.carrier import (
    Carrier,
    Client,
    PoolEntry,
    begin_sending,
    failure_result,
)
from engine.dispatch.dispatcher import Ended, MaySend, Request, WorkerLimits
from engine.dispatch.http.cloudevents import message_event
from engine.dispatch.reactor import Reactor
from engine.dispatch.replies import (
    EMPTY_REPLY,
    AttemptProgress,
    Reply,
)
from engine.dispatch.result_buffer import AttemptKey
from engine.dispatch.secrets.redactor import log_protocol_failure, secrets_of
from engine.model.runs.execution import AttemptResult
from engine.model.targets.server import Server

Confirm = Callable[[Reply | Exception], None]
"""Callback that receives the reply to a message, or the error that `Client.send` would raise."""


class PublishingClient[Wanted: Server](Client[Wanted], Protocol):
    """A client that can also send a message without a coroutine, for a `Publisher`."""

    def can_publish(self, options: Wanted) -> bool:
        """Return whether a message can be sent without waiting. If not, `send` is used."""

    def publish(
        self, options: Wanted, headers: dict[str, str], request: Request, confirm: Confirm
    ) -> None:
        """Send a message without blocking, and call `confirm` on the event loop when it has ended.

        If this raises one of the errors of `send`, `confirm` is not called.
        """


@dataclass(slots=True)
class _Publication:
    """An attempt that a `Publisher` sent without a task. The deadline is in the loop's time."""

    publisher: Publisher[Any]
    key: AttemptKey
    request: Request
    attempt: AttemptProgress
    entry: PoolEntry[Any]
    deadline_s: float
    outcome: Reply | Exception = EMPTY_REPLY

    def confirm(self, outcome: Reply | Exception) -> None:
        publisher = self.publisher
        if publisher._unconfirmed.get(self.key) is self:  # otherwise it timed out or was aborted
            self.outcome = outcome
            self.attempt.mark_ended()
            publisher._end(self.key, Ended(*self.key, self.result))

    def result(self) -> AttemptResult:
        if isinstance(self.outcome, Reply):
            return self.attempt.finish(self.outcome)
        return failure_result(self.attempt, self.outcome)


class Publisher[Wanted: Server](Carrier[Wanted]):
    """A `Carrier` for protocols whose `connect` returns a `PublishingClient`.

    A task and a timer for each message cost several times as much as publishing it. So an attempt
    only gets them if it has to wait, for example for a connection or an address check.
    """

    def __init__(self, reactor: Reactor, limits: WorkerLimits, clock: Clock, may_send: MaySend):
        self._unconfirmed: dict[AttemptKey, _Publication] = {}
        self._timer: asyncio.TimerHandle | None = None
        """Fires no later than the earliest deadline of an unconfirmed attempt."""
        super().__init__(reactor, limits, clock, may_send)

    def abort(self, request: Request) -> None:
        """Cancel an attempt, and discard its result if it has just finished."""
        key = request.execution.id, request.execution.attempt
        self._loop.call_soon_threadsafe(self._abandon, key)
        super().abort(request)

    # ---- on the event loop --------------------------------------------------------------------

    async def leave(self) -> None:
        """Abandon the unconfirmed attempts, and close the clients of all servers."""
        self._unconfirmed.clear()
        await super().leave()

    def _start_attempt(self, request: Request) -> None:
        entry = self._connected_entry(request)
        if entry is None:
            super()._start_attempt(request)
            return
        try:
            request = message_event(request)
        except Exception as error:  # the dispatch worker ends the attempt when it times out
            log_protocol_failure(request, error, secrets_of(request))
            return
        execution = request.execution
        key = execution.id, execution.attempt
        attempt = AttemptProgress(request, self._clock, self.limits.response_limit(execution))
        deadline_s = self._loop.time() + request.job.spec.timeout_us / 1e6
        publication = _Publication(self, key, request, attempt, entry, deadline_s)
        self._unconfirmed[key] = publication
        entry.users += 1
        self._expire_by(deadline_s)
        client: PublishingClient[Any] = entry.connect_task.result()
        try:
            self.check_lease()
            headers = begin_sending(request, attempt)
            client.publish(request.options, headers, request, publication.confirm)
        except Exception as error:
            publication.confirm(error)

    def _connected_entry(self, request: Request) -> PoolEntry[Any] | None:
        """Return the pool entry through which an attempt can be sent at once, if there is one."""
        server, reach = request.server, request.reach
        if server is None or (reach is not None and reach.needs_addresses(server.scheme)):
            return None
        entry: PoolEntry[Any] | None = self._clients.get((server, self.client_variant(request)))
        if entry is None or not entry.connect_task.done() or not self._is_reusable(entry):
            return None
        return entry if entry.connect_task.result().can_publish(request.options) else None

    def _abandon(self, key: AttemptKey) -> None:
        """Stop waiting for a confirmation, and retire the client, which still has the message."""
        if publication := self._unconfirmed.pop(key, None):
            self._retire(publication.entry)
            self._release_entry(publication.entry)

    def _end(self, key: AttemptKey, ended: AttemptResult | Ended) -> None:
        self._release_entry(self._unconfirmed.pop(key).entry)
        self._ended.append(ended)
        if len(self._ended) == 1:
            # Confirmations arrive in batches, and the dispatch thread should get a whole one.
            self._loop.call_soon(self._reactor.wake)

    def _expire_by(self, deadline_s: float) -> None:
        """Make sure that the timer fires no later than a deadline."""
        if self._timer is not None:
            if self._timer.when() <= deadline_s:
                return
            self._timer.cancel()
        self._timer = self._loop.call_at(deadline_s, self._expire)

    def _expire(self) -> None:
        """End the attempts whose deadline has passed, and set the timer for the others."""
        self._timer, now_s = None, self._loop.time()
        for key, publication in tuple(self._unconfirmed.items()):
            if publication.deadline_s <= now_s:
                self._retire(publication.entry)
                self._end(key, self.overdue(publication.request, publication.attempt))
            else:
                self._expire_by(publication.deadline_s)
