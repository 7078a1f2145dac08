"""Decides when a node deletes history: every hour, and when a user asks for it."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Final

from engine.core.clock import SECOND_US, Clock
from engine.core.containment import report_item_failure, report_item_success
from engine.core.errors import NotReady
from engine.history.retention.policy import ClockStability, Retention, prune
from engine.history.retention.requests import NO_REQUEST, Deletion, latest_requests, read_deletions
from engine.history.storage.schema import AUDIT

if TYPE_CHECKING:
    from engine.history.export.exportable import Exportable
    from engine.history.storage.sizes import NamespaceSize

PRUNE_EVERY_US: Final = 3600 * SECOND_US
PRUNE_RETRY_US: Final = 20 * SECOND_US
ALARM_FAILURES: Final = 3  # consecutive, so that a restart or an election raises no alarm


class Pruner:
    """Applies retention, quotas and users' requests to a history, in the exporter's thread.

    Args:
        history: the node's history.
        clock: the cluster's clock.
        rewrite: brings the export up to date after rows were deleted.

    Attributes:
        handled: the log entry up to which all requests have been carried out.
    """

    def __init__(self, history: Exportable, clock: Clock, rewrite: Callable[[], None]):
        self._history = history
        self._clock = clock
        self._rewrite = rewrite
        self._due_us = clock.monotonic_us()
        self._failures = 0
        self._stability = ClockStability(history.data_dir / "retention.json")
        self._deletions: tuple[Deletion, ...] = ()
        self._seen, self._prune_request = 0, NO_REQUEST
        self._started_at = history.watermark
        self.handled = 0

    def prune(self, upto: int, retention: Retention | None = None) -> int:
        """Delete the exported rows that are past their retention or quota, and return how many.

        Raises:
            NotReady: legal holds cannot be evaluated; nothing is deleted.
        """
        history = self._history
        sizes = self._measure() if retention is None else {}
        beyond = {name: size.keeps_from_us for name, size in sizes.items()}
        removed = prune(history, retention or history.retention, upto, self._clock.now_us(), beyond)
        if removed:
            self._rewrite()
            history.derived_tables.run_once()
        return removed

    def run_if_due(self, upto: int) -> None:
        """Carry out new requests, and prune hourly. Retry if legal holds cannot be evaluated."""
        self._read_requests(upto)
        history, now = self._history, self._clock.monotonic_us()
        if now >= self._due_us and not history.is_standby():
            self._due_us = now + PRUNE_EVERY_US
            try:
                self._run(upto)
            except NotReady as error:
                self._due_us = now + PRUNE_RETRY_US
                self._failures += 1
                if self._failures >= ALARM_FAILURES:
                    history.retention_error = str(error)
                    report_item_failure("retention", "legal holds", error)  # reaches the leader
            else:
                self._failures, history.retention_error = 0, ""
                self.handled = self._seen
                report_item_success("retention", "legal holds")
        if history.bytes_max().keys() != history.sizes.keys():  # a quota was added or removed
            self._measure()

    def _run(self, upto: int) -> None:
        history, now = self._history, self._clock.now_us()
        if self._deletions:
            self.prune(upto, Retention(deletions=self._deletions))
        is_requested = self._prune_request.log_index > max(self.handled, self._started_at)
        is_on = history.retention.is_on or history.bytes_max()
        if is_requested or (is_on and self._stability.check_stable(now)):
            retention = history.confirmed_retention()
            is_meant = is_requested and retention.changed_us <= self._prune_request.at_us
            if is_meant or (retention.applies_at(now) and self._stability.check_stable(now)):
                self.prune(upto)
        if is_requested:
            from engine.history.storage.compaction import compact  # not at start-up

            compact(history)

    def _read_requests(self, upto: int) -> None:
        if min(self._history.progress.last_indexes[AUDIT.name], upto) <= self._seen:
            return
        with self._history.cursor() as db:
            deletion, pruning = latest_requests(db, self._seen)
            if deletion.log_index:
                self._deletions = read_deletions(db)
        self._seen, self._prune_request = upto, max(pruning, self._prune_request)
        if deletion.log_index or pruning.log_index:
            self._due_us = self._clock.monotonic_us()

    def _measure(self) -> dict[str, NamespaceSize]:
        """Measure the size of the stored text of each namespace that has a history quota."""
        from engine.history.storage.sizes import sizes_of  # not at start-up

        with self._history.cursor() as cursor:
            sizes = sizes_of(cursor, self._history.bytes_max())
        self._history.sizes = {name: size.bytes for name, size in sizes.items()}
        return sizes
