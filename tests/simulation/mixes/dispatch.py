"""The real dispatch worker, with its queues and circuit breakers, on the virtual event loop.

Only the sockets are replaced: `Endpoints` decides how each HTTP request ends.
"""

from __future__ import annotations

import asyncio
import json
import random
from collections import deque
from collections.abc import Callable
from typing import Any, NamedTuple
from unittest import mock
from urllib.parse import urlsplit

from engine.core.clock import Clock
from engine.dispatch import worker
from engine.dispatch.dispatcher import Request, WorkerLimits
from engine.dispatch.reactor import Reactor
from engine.dispatch.response_capture import step_output, text_response, with_output
from engine.dispatch.target_names import job_target_name
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.model.workflows.step_output import TOO_LARGE
from tests.simulation.loop import VirtualLoop
from tests.simulation.mixes.scenario import ENTRIES


class Response(NamedTuple):
    """How a request ends. Status 0 is a timeout. `receipt` is a value for later steps to send."""

    seconds: float
    status: int
    receipt: str = ""

    @property
    def may_have_effect(self) -> bool:
        return self.status in (0, 200, 502)


class Endpoints:
    """The simulated server. A URL ends in its behavior, and recovers at a random time."""

    def __init__(self, loop: VirtualLoop, rng: random.Random, healthy_from_s: float):
        self._loop, self._rng, self._healthy_from_s = loop, rng, healthy_from_s
        self._recoveries: dict[str, float] = {}

    def is_healthy(self, name: str) -> bool:
        if name not in self._recoveries:
            self._recoveries[name] = self._rng.uniform(0.4, 1.0) * self._healthy_from_s
        return self._loop.passed >= self._recoveries[name]

    def respond(self, request: Request) -> Response:
        rng, path = self._rng, urlsplit(request.job.spec.url).path
        behavior = "good" if self.is_healthy(path) else path.rpartition("/")[2]
        seconds, receipt = rng.uniform(0.005, 0.05), f"t{rng.getrandbits(32)}"
        if behavior == "down":
            return Response(seconds, 503)
        if behavior == "slow":
            return Response(rng.uniform(0.3, 1.5), 200, receipt)
        if behavior == "oversized":
            return Response(seconds, 200)
        if behavior == "good" or rng.random() < 0.5:
            return Response(seconds, 200, receipt)
        if behavior == "silent":
            return Response(request.job.spec.timeout_us / 1e6, 0)
        return Response(seconds, {"flaky": 500, "gateway": 502}[behavior])


class VirtualReactor(Reactor):
    """A reactor without descriptors. It never blocks; `VirtualWorker` schedules the turns."""

    def __init__(self, clock: Clock, wake: Callable[[], None]):
        self._clock, self.wake = clock, wake
        self._pending_calls, self._due, self._before_wait = deque(), {}, []
        self._wall_offset_us = self.woke_us = 0
        self._poller = self

    def poll(self, _timeout_s: float) -> list[Any]:
        return []


class VirtualHttp:
    """The `Dispatcher` of the HTTP protocol. `send` delivers a request to the simulated server."""

    def __init__(self, reactor: Reactor, clock: Clock, send: Callable[[Request], Response]):
        self._reactor, self._clock, self._send = reactor, clock, send
        self._in_flight: dict[tuple[str, int], asyncio.TimerHandle] = {}
        self._ended: dict[tuple[str, int], AttemptResult] = {}

    def target(self, request: Request) -> str:
        return job_target_name(request.job.spec)

    def begin(self, request: Request) -> None:
        response, loop = self._send(request), asyncio.get_running_loop()
        self._in_flight[_key(request)] = loop.call_later(
            response.seconds, self._end, request, response, self._clock.now_us()
        )

    def collect(self) -> list[AttemptResult]:
        ended, self._ended = self._ended, {}
        return list(ended.values())

    def abort(self, request: Request) -> None:
        self._ended.pop(_key(request), None)
        if timer := self._in_flight.pop(_key(request), None):
            timer.cancel()

    def _end(self, request: Request, response: Response, started_us: int) -> None:
        outcomes = {0: AttemptOutcome.TIMEOUT, 200: AttemptOutcome.SUCCESS}
        body = json.dumps({"receipt": response.receipt, "entries": ENTRIES})
        result = AttemptResult(
            execution_id=request.execution.id,
            attempt=request.execution.attempt,
            outcome=outcomes.get(response.status, AttemptOutcome.FAILED),
            started_us=started_us,
            finished_us=self._clock.now_us(),
            status_code=response.status,
            error="" if response.status == 200 else f"status {response.status}",
            response=body,
        )
        if request.execution.captures_output:
            result = with_output(
                result, step_output(text_response(body)) if response.receipt else TOO_LARGE
            )
        del self._in_flight[_key(request)]
        self._ended[_key(request)] = result
        self._reactor.wake()


class VirtualWorker(worker.Worker):
    """Runs the turns of the dispatch thread as callbacks of the event loop."""

    def __init__(self, loop: VirtualLoop, send: Callable[[Request], Response], **options: Any):
        self._loop, self._is_closed = loop, False
        self._timer: asyncio.TimerHandle | None = None
        worker.dispatchers.get("http")  # or the worker would import it in a real thread
        dispatchers = {
            "http": lambda reactor, _limits, clock, _may_send: VirtualHttp(reactor, clock, send)
        }
        with mock.patch.object(worker, "Reactor", lambda clock: VirtualReactor(clock, self._wake)):
            super().__init__(limits=WorkerLimits(), own=dispatchers, **options)
        self._wake()

    def expect(self, jobs: Any) -> None:
        """There are no connections to prepare."""

    def close(self) -> None:
        """Simulate the death of the process."""
        self._is_closed = True

    def _wake(self, delay_s: float = 0.0) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timer = self._loop.call_later(delay_s, self._take_turn)

    def _take_turn(self) -> None:
        if not self._is_closed:
            self._run_once()
            is_held = self._waiting.ready and not self._may_send()
            self._wake(self._reactor._until_due(self._wait_s(is_held)))


def _key(request: Request) -> tuple[str, int]:
    return request.execution.id, request.execution.attempt
