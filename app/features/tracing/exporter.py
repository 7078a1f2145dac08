"""Exports the traces of finished runs in the background, so no run waits for tracing.

Finished attempts wait in a bounded buffer in memory. A thread builds their spans while the
dispatcher is idle, and sends them in batches. After a backend outage, whatever is still buffered is
sent. Dropped attempts are counted and raise an alarm.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from typing import Any, Final

import structlog

from app.features.tracing.buffer import TraceBuffer, TraceRecord
from app.features.tracing.destinations import Destination
from app.features.tracing.senders import SpanExportError, SpanSender, resource_attributes, sender_of
from app.features.tracing.settings import TracesSettings
from engine.core.alarms import Alarm, AlarmCode
from engine.core.clock import SECOND_US, Clock
from engine.core.extras import explain
from engine.core.supervisor import supervised_thread
from engine.model.credentials.redaction import redacted_url

log = structlog.get_logger(__name__)

EXPORT_INTERVAL_S: Final = 1.0
BATCH_SIZE: Final = 250
"""Number of attempts per batch, which is about a thousand spans."""
SLICE: Final = 10
PAUSE_S: Final = 0.002
PAUSES_MAX: Final = 500
"""Maximum number of times that building a batch pauses while attempts wait for dispatch."""
BACKLOG: Final = 2_500
"""Number of buffered records above which the exporter stops pausing for the dispatcher."""
WAIT_S_MAX: Final = 30.0
RETRY_AFTER_S_MAX: Final = 600.0
STOP_S: Final = 3.0
ALARM_US: Final = 60 * SECOND_US
"""Time that a tracing backend may be unreachable, as during a restart, before an alarm."""
LOSS_ALARM_US: Final = 600 * SECOND_US


class TraceExporter:
    """Builds spans for finished attempts, and sends them to the tracing backend in a thread.

    Args:
        settings: the tracing settings.
        destination: the backend that the settings resolve to.
        ended: the buffer of attempts to export.
        node: this node's ID.
        clock: measures the delay before an alarm.
        is_busy: returns whether attempts are waiting to be dispatched.
    """

    def __init__(
        self,
        settings: TracesSettings,
        destination: Destination,
        ended: TraceBuffer,
        *,
        node: str,
        clock: Clock,
        is_busy: Callable[[], bool] = lambda: False,
    ):
        self._settings = settings
        self._destination = destination
        self.ended = ended
        """The buffer of attempts to export, which subscribes to the Raft log."""
        self._node = node
        self._clock = clock
        self._is_busy = is_busy
        self._stopping = threading.Event()
        self._thread = supervised_thread("traces", self._run, is_stopped=self._stopping.is_set)
        self._batch: tuple[Any, int] | None = None
        self._waits_s = 0.0
        self._failing_since_us: int | None = None
        self._error = ""
        self._refused = 0
        self._lost_before = 0
        self._lost_us: int | None = None
        self.sent = 0
        """The number of attempts whose spans the backend has accepted."""

    def start(self) -> None:
        """Start the thread that exports traces."""
        self._thread.start()

    def stop(self) -> None:
        """Stop the exporter after one last try, of a few seconds, to send the buffered traces."""
        self._stopping.set()
        if self._thread.ident is not None:
            self._thread.join(STOP_S)

    @property
    def url(self) -> str:
        """The URL of the tracing backend, without credentials."""
        return redacted_url(self._destination.url)

    @property
    def dropped(self) -> int:
        """The number of attempts whose spans were dropped from the buffer or rejected."""
        return self.ended.dropped + self._refused

    def alarms(self) -> Iterator[Alarm]:
        """Yield one alarm if the tracing backend is unreachable or spans were recently lost."""
        now_us, dropped = self._clock.monotonic_us(), self.dropped
        if dropped > self._lost_before:
            self._lost_before, self._lost_us = dropped, now_us
        is_away = self._failing_since_us is not None and now_us - self._failing_since_us > ALARM_US
        has_lost = self._lost_us is not None and now_us - self._lost_us < LOSS_ALARM_US
        if is_away or has_lost:
            reason = self._error or "the backend was unreachable or too slow"
            yield Alarm(
                AlarmCode.TRACES_LOST,
                f"some traces did not reach {self.url}: {reason}; dropped traces: {dropped}",
            )

    # ---- in the exporter thread ----

    def _run(self) -> None:
        try:
            from app.features.tracing.spans import SpanBatchBuilder

            sender = sender_of(self._destination, self._settings, self._clock)
        except (ImportError, OSError, ValueError) as error:
            missing = explain(error) if isinstance(error, ModuleNotFoundError) else None
            self._give_up(missing or str(error))
            return
        builder = SpanBatchBuilder(
            resource_attributes(self._settings, self._destination.project, self._node)
        )
        try:
            while not self._stopping.wait(
                self._waits_s or (0.0 if self._has_more else EXPORT_INTERVAL_S)
            ):
                self._export_batch(builder, sender)
            while self._has_more or self._batch:
                self._export_batch(builder, sender)
                if self._waits_s:
                    break
        finally:
            sender.close()

    @property
    def _has_more(self) -> bool:
        return len(self.ended) >= BATCH_SIZE or (self._stopping.is_set() and len(self.ended) > 0)

    def _give_up(self, reason: str) -> None:
        log.warning("trace export disabled", reason=reason)
        self._error, self._failing_since_us = reason, -ALARM_US
        while not self._stopping.wait(EXPORT_INTERVAL_S):
            self._refused += len(self.ended.next(BATCH_SIZE * 100))

    def _export_batch(self, builder: Any, sender: SpanSender) -> None:
        """Send the next batch of spans, or retry the previous one if it was not accepted."""
        if self._batch is None:
            ended = self.ended.next(BATCH_SIZE)
            if not ended:
                return
            self._batch = builder.batch(self._throttle(ended)), len(ended)
        batch, attempts = self._batch
        try:
            rejection = sender.send(batch)
        except SpanExportError as error:
            self._record_failure(str(error), attempts, error)
            return
        except Exception as error:  # a bug in a library must not end the thread
            log.exception("trace export failed")
            self._record_failure(type(error).__name__, attempts, SpanExportError("", is_final=True))
            return
        self._batch, self._waits_s, self._failing_since_us = None, 0.0, None
        self.sent += attempts
        if rejection:
            self._lost_us = self._clock.monotonic_us()
        if rejection != self._error:
            self._error = rejection
            log.info("trace backend accepted batch", url=self.url, fault=rejection)

    def _record_failure(self, reason: str, attempts: int, error: SpanExportError) -> None:
        if self._failing_since_us is None:
            self._failing_since_us = self._clock.monotonic_us()
            self._error = reason
            log.warning("trace backend did not accept batch", url=self.url, reason=reason)
        own_s = min(2 * self._waits_s, WAIT_S_MAX)
        self._waits_s = max(EXPORT_INTERVAL_S, own_s, min(error.wait_s, RETRY_AFTER_S_MAX))
        if error.is_final:
            self._batch = None
            self._refused += attempts

    def _throttle(self, ended: list[TraceRecord]) -> Iterator[TraceRecord]:
        """Yield the attempts to trace, pausing to leave CPU time for the dispatcher threads."""
        rests = PAUSES_MAX
        for index, record in enumerate(ended):
            if index % SLICE == 0 and not self._stopping.is_set():
                time.sleep(PAUSE_S / 4)
                while rests and self._is_busy() and len(self.ended) < BACKLOG:
                    time.sleep(PAUSE_S)
                    rests -= 1
            yield record
