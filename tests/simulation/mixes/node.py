"""A simulated node that also runs the dispatch worker, circuit breakers, triggers and notifier."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

from app.features.notifications.notifier import Notifier
from app.node.health import wait_alarms
from app.node.keyring import Keyring
from app.writes.gate import Gate
from engine.core.supervisor import Work
from engine.dispatch.dispatcher import Request
from engine.dispatch.guards.coordinator import TargetCoordinator
from engine.history.queries.recent_failures import PastFailure
from engine.history.queries.run_contexts import contexts_of
from engine.history.queries.work import work_of
from engine.scheduler.events import EventRuns
from tests.simulation.mixes.checks import LONG_WAIT_US
from tests.simulation.mixes.dispatch import Response, VirtualWorker
from tests.simulation.mixes.history import MemoryHistory
from tests.simulation.node import SimNode


class PlainKeyring(Keyring):
    """Does not encrypt, because random nonces would make a seed unrepeatable."""

    def seal(self, text: str, label: str, *, for_urls: bool = False) -> str:
        return f"plain.{text}"

    async def ready(self) -> None:
        """There is no key to share."""


class InlineExecutor:
    """Replaces the notifier's delivery threads."""

    def submit(self, _channel: str, deliver: Callable[[], None]) -> None:
        deliver()

    def release_idle(self) -> None:
        """There are no threads to release."""

    def shutdown(self, **_options: Any) -> None:
        """There are no threads to stop."""


class MixNode(SimNode):
    def crash(self) -> None:
        super().crash()
        # Batches of events and pings wait for the dead port until the simulation cancels them.
        self._world.abandoned_tasks |= asyncio.all_tasks(self._sim)

    def _make_worker(self) -> VirtualWorker:
        return VirtualWorker(
            self._sim,
            self._send,
            clock=self.store.log_time,
            may_send=self.port.lease_valid,
            on_results=self.outbox.put,
            on_unsent=self.outbox.put_unsent,
        )

    def _send(self, request: Request) -> Response:
        response = self._world.endpoints.respond(request)
        try:
            self.referee.on_request(request, response)
        except Exception as error:  # the worker would turn it into a failed attempt
            self._world.fails(error)
        return response

    def _make_history(self) -> MemoryHistory:
        return self._world.history

    def _make_gate(self, *_defaults: Any) -> Gate:
        self.history = self._make_history()
        gate = super()._make_gate(self.history.execution, PlainKeyring(Path("none")))
        gate.executions._find_work = partial(work_of, self.history)
        gate.executions._find_contexts = partial(contexts_of, self.history)
        return gate

    def _past_failures(self, since_us: int, through: int, after: int) -> list[PastFailure] | None:
        has_entry = self.rows.watermark >= through
        return self._world.history.recent_failures(since_us, through, after) if has_entry else None

    def _leader_tasks(self) -> dict[str, Work]:
        store, view = self.store, self.replica.view

        def epoch() -> int:
            return self.leadership.epoch

        notifier = Notifier(
            self.id,
            store,
            self.clock,
            epoch=epoch,
            alarms=lambda: [*wait_alarms(view, self.clock.now_us(), LONG_WAIT_US)],
            send=self._world.deliver,
            past_failures=self._past_failures,
        )
        guards = TargetCoordinator(self.id, store, self.worker.guards, epoch=epoch)
        events = EventRuns(self.id, store, epoch)
        self.replica.subscribe(notifier.on_committed)
        self.replica.subscribe(events.on_committed)
        return {"notifier": notifier.run, "target-guards": guards.run, "events": events.run}
