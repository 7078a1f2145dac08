"""Dispatcher for the `notification` protocol: jobs that send a message to a channel."""

from __future__ import annotations

import asyncio
import re
from typing import Final

import msgspec

from app.features.notifications.sender import Sender
from app.features.notifications.sending import NotificationContent, Undelivered
from engine.core.clock import Clock
from engine.dispatch.dispatcher import MakeDispatcher, MaySend, Request, WorkerLimits
from engine.dispatch.looped import AsyncDispatcher
from engine.dispatch.reactor import Reactor
from engine.model.incident import NotificationReason
from engine.model.jobs.job import Job
from engine.model.kinds.channel import GLOBAL_CHANNEL_NAMESPACE
from engine.model.resource import key_of
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.model.targets import options_of
from engine.model.targets.notification import Notification

CHANNEL: Final = "channel"
_URL: Final = re.compile(r"https?://[\w.~:/?#&+,;=%-]+", re.ASCII)


class NotificationDispatcher(AsyncDispatcher):
    """Sends a job's message through a channel, as the notifier does for incidents."""

    def __init__(self, sender: Sender, reactor: Reactor, clock: Clock):
        self._sender = sender
        self._clock = clock
        super().__init__(reactor)

    def target(self, request: Request) -> str:
        """Return the channel that the job notifies."""
        return request.job.spec.url

    async def carry(self, request: Request) -> AttemptResult:
        """Send the job's message to its channel. A repeated attempt has the same message ID."""
        began_us, error = self._clock.now_us(), ""
        retry_after_us: int | None = 0
        outcome = AttemptOutcome.SUCCESS
        try:
            async with asyncio.timeout(request.job.spec.timeout_us / 1e6):
                await asyncio.to_thread(self._send, request)
        except TimeoutError:
            outcome, error = (
                AttemptOutcome.TIMEOUT,
                "the channel did not accept the message in time",
            )
        except Undelivered as failure:
            outcome, error = AttemptOutcome.FAILED, str(failure)
            retry_after_us = None if failure.is_final else failure.retry_after_us
        ended_us = self._clock.now_us()
        steps = [
            ("request", 0, {"url": request.job.spec.url, "method": request.job.spec.method}),
            (
                "error" if error else "complete",
                ended_us - began_us,
                {"error": error} if error else {},
            ),
        ]
        return AttemptResult(
            execution_id=request.execution.id,
            attempt=request.execution.attempt,
            outcome=outcome,
            started_us=began_us,
            finished_us=ended_us,
            error=error,
            trace=msgspec.json.encode(steps).decode(),
            retry_after_us=retry_after_us,
        )

    def _send(self, request: Request) -> None:
        self._sender.send_to_channel(self._channel(request.job), _build_note(request))

    def _channel(self, job: Job) -> str:
        """Return the key of the job's notification channel: in its namespace, else a shared one."""
        options = _options(job)
        namespaced_key = key_of(CHANNEL, job.namespace, options.channel)
        return (
            namespaced_key
            if self._sender.has(namespaced_key)
            else key_of(CHANNEL, GLOBAL_CHANNEL_NAMESPACE, options.channel)
        )


def _options(job: Job) -> Notification:
    assert job.spec.target is not None
    options = options_of(job.spec.target)
    assert isinstance(options, Notification)
    return options.filled(job.namespace, {}) if job.spec.has_escapes else options


def _build_note(request: Request) -> NotificationContent:
    options, run = _options(request.job), request.execution
    document = {
        "event": "notification",
        "message_id": run.id,
        "title": options.title,
        "text": options.text,
        "job": f"{request.job.namespace}/{request.job.name}",
        "execution_id": run.id,
    }
    # A message of type RESOLVED does not page anyone.
    news = NotificationReason.OPENED if options.urgent else NotificationReason.RESOLVED
    links = tuple(_URL.findall(options.text))  # such jobs are often used to send links
    return NotificationContent(
        run.id, run.id, news, options.title, options.text, "", document, links=links
    )


def notification_protocol(sender: Sender) -> MakeDispatcher:
    """Return the factory for a node's notification dispatcher."""

    def make(
        reactor: Reactor, _limits: WorkerLimits, clock: Clock, _may_send: MaySend
    ) -> NotificationDispatcher:
        return NotificationDispatcher(sender, reactor, clock)

    return make
