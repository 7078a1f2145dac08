"""Sends the traces of runs, after the fact and beside them: no run ever waits for it.

What ended waits in memory, bounded. A thread makes spans of it while no attempt waits to be sent,
and sends them in batches. A backend that is away gets what still waits once it is back; what had to
make room meanwhile is counted, and an alarm tells of it.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from typing import Any, Final

import structlog

from app.observe.traces.destinations import Destination, destination_of
from app.observe.traces.ended import Ended, EndedRuns
from app.observe.traces.sampling import chosen_by
from app.observe.traces.senders import SpanSender, Unsent, resource_of, sender_of
from app.settings.traces import TracesSettings
from engine.core.clock import SECOND_US, Clock
from engine.core.extras import explain
from engine.core.supervisor import supervised_thread
from engine.model.redaction import redacted_url
from engine.state.view import View

log = structlog.get_logger(__name__)

PACE_S: Final = 1.0
BATCH: Final = 250
"""So many attempts at once, which is about a thousand spans."""
SLICE: Final = 10
REST_S: Final = 0.002
RESTS_MAX: Final = 500
"""So often the making of a batch is put off while attempts wait to be sent,"""
BACKLOG: Final = 2_500
"""unless so many others wait, too."""
WAIT_S_MAX: Final = 30.0
ASKED_S_MAX: Final = 600.0
STOP_S: Final = 3.0
ALARM_US: Final = 60 * SECOND_US
"""So long nothing is said of a backend that is away, as while it starts again."""
REMEMBERED_US: Final = 600 * SECOND_US


class TraceExporter:
    """See the module.

    Args:
        settings: of traces.
        destination: that they name.
        ended: what is told.
        node: this node's id.
        clock: for what an alarm waits.
        is_busy: whether attempts wait to be sent.
    """

    def __init__(
        self,
        settings: TracesSettings,
        destination: Destination,
        ended: EndedRuns,
        *,
        node: str,
        clock: Clock,
        is_busy: Callable[[], bool] = lambda: False,
    ):
        self._settings = settings
        self._destination = destination
        self.ended = ended
        """What waits; it subscribes to the log."""
        self._node = node
        self._clock = clock
        self._is_busy = is_busy
        self._stopping = threading.Event()
        self._thread = supervised_thread("traces", self._run, is_stopped=self._stopping.is_set)
        self._batch: tuple[Any, int] | None = None
        self._waits_s = 0.0
        self._failing_since_us: int | None = None
        self._fault = ""
        self._refused = 0
        self._lost_before = 0
        self._lost_us: int | None = None
        self.sent = 0
        """Attempts whose spans the backend has."""

    def start(self) -> None:
        """Begin to send."""
        self._thread.start()

    def stop(self) -> None:
        """Send what waits, once and for some seconds at most."""
        self._stopping.set()
        if self._thread.ident is not None:
            self._thread.join(STOP_S)

    @property
    def url(self) -> str:
        """Where they go, without credentials."""
        return redacted_url(self._destination.url)

    @property
    def dropped(self) -> int:
        """Attempts whose spans nobody has: they had to make room, or were refused."""
        return self.ended.dropped + self._refused

    def alarms(self) -> Iterator[str]:
        """What somebody should look at: one sentence at most."""
        now_us, dropped = self._clock.monotonic_us(), self.dropped
        if dropped > self._lost_before:
            self._lost_before, self._lost_us = dropped, now_us
        is_away = self._failing_since_us is not None and now_us - self._failing_since_us > ALARM_US
        has_lost = self._lost_us is not None and now_us - self._lost_us < REMEMBERED_US
        if is_away or has_lost:
            why = self._fault or "it was away, or more runs end than it takes"
            # Its words stay the same while it lasts, or it would be an incident anew.
            yield f"traces do not all reach {self.url}: {why}; attempts without one: {dropped}"

    # ---- in its thread -----------------------------------------------------------------------

    def _run(self) -> None:
        try:
            from app.observe.traces.spans import Batches

            sender = sender_of(self._destination, self._settings, self._clock)
        except (ImportError, OSError, ValueError) as error:
            missing = explain(error) if isinstance(error, ModuleNotFoundError) else None
            self._give_up(missing or str(error))
            return
        made = Batches(resource_of(self._settings, self._destination.project, self._node))
        try:
            while not self._stopping.wait(self._waits_s or (0.0 if self._has_more else PACE_S)):
                self._turn(made, sender)
            while self._has_more or self._batch:
                self._turn(made, sender)
                if self._waits_s:
                    break
        finally:
            sender.close()

    @property
    def _has_more(self) -> bool:
        return len(self.ended) >= BATCH or (self._stopping.is_set() and len(self.ended) > 0)

    def _give_up(self, reason: str) -> None:
        log.warning("this node sends no traces", reason=reason)
        self._fault, self._failing_since_us = reason, -ALARM_US
        while not self._stopping.wait(PACE_S):
            self._refused += len(self.ended.next(BATCH * 100))

    def _turn(self, made: Any, sender: SpanSender) -> None:
        """Send a batch, the same again if it was not taken."""
        if self._batch is None:
            ended = self.ended.next(BATCH)
            if not ended:
                return
            self._batch = made.batch(self._gently(ended)), len(ended)
        batch, attempts = self._batch
        try:
            fault = sender.send(batch)
        except Unsent as error:
            self._failed(str(error), attempts, error)
            return
        except Exception as error:  # a library's own fault must not end the thread
            log.exception("traces were not sent")
            self._failed(type(error).__name__, attempts, Unsent("", is_final=True))
            return
        self._batch, self._waits_s, self._failing_since_us = None, 0.0, None
        self.sent += attempts
        if fault:
            self._lost_us = self._clock.monotonic_us()
        if fault != self._fault:
            self._fault = fault
            log.info("traces are taken", url=self.url, fault=fault)

    def _failed(self, reason: str, attempts: int, error: Unsent) -> None:
        if self._failing_since_us is None:
            self._failing_since_us = self._clock.monotonic_us()
            self._fault = reason
            log.warning("traces were not taken", url=self.url, reason=reason)
        own_s = min(2 * self._waits_s, WAIT_S_MAX)
        self._waits_s = max(PACE_S, own_s, min(error.wait_s, ASKED_S_MAX))
        if error.is_final:
            self._batch = None
            self._refused += attempts

    def _gently(self, ended: list[Ended]) -> Iterator[Ended]:
        """The same, with rests for the threads that send attempts."""
        rests = RESTS_MAX
        for place, one in enumerate(ended):
            if place % SLICE == 0 and not self._stopping.is_set():
                time.sleep(REST_S / 4)
                while rests and self._is_busy() and len(self.ended) < BACKLOG:
                    time.sleep(REST_S)
                    rests -= 1
            yield one


def exporter_of(
    settings: TracesSettings,
    view: View,
    *,
    node: str,
    epoch: Callable[[], int],
    clock: Clock,
    is_busy: Callable[[], bool],
) -> TraceExporter | None:
    """Who sends traces as the settings say; None where nobody wants any.

    `epoch` as in `EndedRuns`, all else as in `TraceExporter`.
    """
    destination = destination_of(settings)
    if destination is None:
        return None
    ended = EndedRuns(view, epoch, chosen_by(settings))
    return TraceExporter(settings, destination, ended, node=node, clock=clock, is_busy=is_busy)
