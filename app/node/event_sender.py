"""Sends events to the targets of subscriptions, using the same dispatchers as jobs.

It has its own dispatch thread, so subscribers never use the concurrency slots of jobs.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from typing import Any, Final

import orjson
from msgspec import structs

from engine.core.clock import SECOND_US, Clock
from engine.core.ids import ExecutionId
from engine.dispatch.dispatcher import Request
from engine.dispatch.worker import Worker
from engine.model.connection import connection_of
from engine.model.events.event import STRUCTURED, Event
from engine.model.jobs.cloudevent import BINDINGS, HTTP, KAFKA
from engine.model.jobs.job import Job, JobSpec, Target, Webhook
from engine.model.kinds.subscription import SubscriptionSpec
from engine.model.resource import CONNECTION, Resource
from engine.model.runs.execution import AttemptResult, Execution, Status, Trigger
from engine.model.targets import PROTOCOLS
from engine.model.targets.server import WEB, Message, protocol_of

TIMEOUT_US: Final = 30 * SECOND_US
GRACE_US: Final = 5 * SECOND_US

MakeWorker = Callable[[Callable[[list[AttemptResult]], None]], Worker]
"""Creates a dispatch worker that passes results to a callback in the worker's thread."""
ResultCallback = Callable[[AttemptResult], None]


class EventRequestBuilder:
    """Builds the dispatch requests that deliver events to one subscription.

    Args:
        subscription: the subscription resource.
        find: looks up the connection that the subscription names, by its key.
        secret: the key that signs HTTP requests, if any.

    Raises:
        ValueError: events cannot be sent to the subscription's target.
    """

    def __init__(
        self, subscription: Resource, find: Callable[[str], Resource | None], secret: str = ""
    ):
        spec = SubscriptionSpec.model_construct(None, **subscription.body)
        self._message: type[Message] | None = None
        job = JobSpec(
            name=subscription.name,
            namespace=subscription.namespace,
            schedule="@manual",
            timeout_us=TIMEOUT_US,
        )
        name = spec.connection_in(subscription.namespace) if spec.connection else ""
        server = find(f"{CONNECTION}/{name}") if name else None
        scheme = connection_of(server.body["url"]).scheme if server else "http"
        if scheme in WEB:
            self.protocol = "http"
            webhook = Webhook(
                url=spec.url or spec.topic,
                method="POST",
                headers={HTTP.content_type: STRUCTURED},
                connection=name,
                signing_keys=(secret,) if secret else (),
            )
            job = structs.replace(job, webhook=webhook)
        else:
            self.protocol = protocol_of(scheme)
            options = PROTOCOLS.get(self.protocol)
            if options is None or not issubclass(options, Message):
                raise ValueError(f"a {scheme}:// connection cannot be used to deliver events")
            self._message = options
            target_options = {"connection": name, options.PLACE: spec.topic}
            options.model_validate(target_options)
            job = structs.replace(
                job, target=Target(protocol=self.protocol, options=target_options)
            )
        self._job = Job(
            id=subscription.key,
            spec=job,
            enabled=True,
            version=subscription.version,
            generation=1,
            created_at=subscription.created_us,
            updated_at=subscription.updated_us,
            updated_by=subscription.updated_by,
        )

    def request(self, event: Event, identity: str, key: str, attempt: int, now: int) -> Request:
        """Build one attempt to deliver an event. `identity` is the same for all its attempts."""
        text, job = orjson.dumps(event).decode(), self._job
        overrides: dict[str, Any] = {}
        if self._message is None:
            webhook = structs.replace(job.spec.webhook, body=text)
            job = structs.replace(job, spec=structs.replace(job.spec, webhook=webhook))
        else:
            binding = BINDINGS.get(self.protocol, KAFKA)
            overrides = {"body": text, "headers": {binding.content_type: STRUCTURED}}
            if self._message.KEY and key:
                overrides[self._message.KEY] = key
        run = Execution(
            id=identity,
            job_id=job.id,
            job_version=job.version,
            trigger=Trigger.EVENT,
            scheduled_us=now,
            status=Status.RUNNING,
            attempt=attempt,
            started_us=now,
            attempt_started_us=now,
        )
        return Request(execution=run, job=job, own=overrides)


class EventSender:
    """Sends event deliveries through a dedicated dispatch worker. Used from one event loop.

    Args:
        make_worker: creates the worker when the first event is sent.
        clock: the clock of the Raft log.
    """

    def __init__(self, make_worker: MakeWorker, clock: Clock):
        self._make_worker = make_worker
        self.clock = clock
        self._worker: Worker | None = None
        self._in_flight: dict[ExecutionId, ResultCallback] = {}

    def send(self, request: Request, heard: ResultCallback) -> None:
        """Send an event, and call `heard` with the result in this event loop."""
        if self._worker is None:
            loop = asyncio.get_running_loop()

            def on_results(results: list[AttemptResult]) -> None:
                loop.call_soon_threadsafe(self._on_results, results)

            self._worker = self._make_worker(on_results)
            self._worker.start()
        self._in_flight[request.execution.id] = heard
        self._worker.submit([request])

    def cancel(self, in_flight: Mapping[ExecutionId, object]) -> None:
        """Cancel the deliveries with these IDs."""
        for identity in in_flight:
            if self._in_flight.pop(identity, None) and self._worker:
                self._worker.cancel(identity)

    def _on_results(self, results: list[AttemptResult]) -> None:
        for result in results:
            if callback := self._in_flight.pop(result.execution_id, None):
                callback(result)

    async def close(self) -> None:
        """Stop the dispatch thread after a grace period for deliveries in progress."""
        worker, self._worker = self._worker, None
        self._in_flight.clear()
        if worker is not None:
            await asyncio.to_thread(worker.stop, GRACE_US)
