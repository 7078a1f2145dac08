"""Caches the reports of periods that have ended, until something that they read changes."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from threading import Lock
from typing import Any, Final, NamedTuple

from analytics.reports.document import Report
from analytics.reports.parameters import ReportParameters
from app.features.reports.definitions import Definition
from app.features.sql.saved_queries import Query
from app.node.context import NodeContext
from app.node.services import Services
from engine.core.clock import HOUR_US
from engine.core.ids import Instant
from engine.guard.access import Access
from engine.history.readable import fetch_one
from engine.model.parameter import names_in
from engine.model.run_view import RunView

REPORTS_MAX: Final = 16
ROWS_MAX: Final = 20_000
"""A report with more rows is not cached, which bounds the cache's memory."""
AGE_MAX_US: Final = HOUR_US
"""Bounds the age of what depends only on the clock, such as the notice about retention."""
_TABLES_WITHOUT_PERIOD: Final = ("findings", "injections", "job_versions")
"""Any new row in these can change a report, for example by resolving an earlier anomaly."""
_LATE_RUN: Final = """
SELECT 1 FROM executions
WHERE raft_index > ? AND epoch_us(least(scheduled_time, started_at, completed_at)) < ? LIMIT 1
"""


class GeneratedReport(NamedTuple):
    """A report, and the query of each part as in `ReportDocument`."""

    report: Report
    queries: list[dict[str, Any]]


class _Entry(NamedTuple):
    request: tuple[str, ReportParameters]
    access: Access
    inputs: object
    expires_us: Instant
    generated: GeneratedReport


class ReportCache:
    """The latest reports of one node, each for the callers with the same permissions.

    Its methods block, and can be called from any thread.
    """

    def __init__(self, node: NodeContext):
        self._node = node
        self._entries: deque[_Entry] = deque(maxlen=REPORTS_MAX)
        self._lock = Lock()

    def get(
        self,
        services: Services,
        kind: str,
        definition: Definition | None,
        parameters: ReportParameters,
        generate: Callable[[], GeneratedReport],
    ) -> GeneratedReport:
        """Return the cached report if it is still correct, and otherwise generate it."""
        now_us = services.clock.now_us()
        if definition is None or parameters.until_us > now_us or not _is_bounded(definition):
            return generate()
        request, inputs = (kind, parameters), self._inputs(definition)
        if entry := self._take(request, services.access):
            is_unchanged = entry.inputs == inputs and now_us < entry.expires_us
            if is_unchanged and not self._has_new_rows(entry, definition):
                self._store(entry)
                return entry.generated
        generated = generate()
        report = generated.report
        has_failed = any(section.layout.has_failed for section in report.sections)
        if not has_failed and sum(len(table.rows) for table in report.tables()) <= ROWS_MAX:
            self._store(_Entry(request, services.access, inputs, now_us + AGE_MAX_US, generated))
        return generated

    def _take(self, request: tuple[str, ReportParameters], access: Access) -> _Entry | None:
        with self._lock:
            for index, entry in enumerate(self._entries):
                if entry.request == request and entry.access.has_same_grants(access):
                    del self._entries[index]
                    return entry
        return None

    def _store(self, entry: _Entry) -> None:
        with self._lock:
            self._entries.append(entry)

    def _inputs(self, definition: Definition) -> object:
        """Return a value that changes with the definition, the prices, and corrections of rows."""
        history, prices = self._node.history, [*self._node.view.resources("rate")]
        return definition.resources, prices, history.progress.revision, history.exported_revision

    def _has_new_rows(self, entry: _Entry, definition: Definition) -> bool:
        """Return whether the history has rows that the report lacks. Later runs do not count."""
        history, upto = self._node.history, entry.generated.report.upto or 0
        history.catch_up()
        tables = [*_TABLES_WITHOUT_PERIOD, *(["incidents"] if _reads_incidents(definition) else [])]
        if any(history.progress.last_indexes.get(table, 0) > upto for table in tables):
            return True
        return fetch_one(history, _LATE_RUN, [upto, entry.request[1].until_us]) is not None


def _is_bounded(definition: Definition) -> bool:
    """Return whether no part reads runs after the period. A user's SQL or a file might."""
    return all(
        isinstance(source, RunView)
        or (isinstance(source, Query) and source.is_built_in and _ends_with_period(source))
        for _, source in definition.parts
    ) and not any(part.parameters for part, _ in definition.parts)


def _reads_incidents(definition: Definition) -> bool:
    """Return whether a query names the incidents, or a view marks them in its chart."""
    sources = (source for _, source in definition.parts)
    return any(not isinstance(query, Query) or "incidents" in query.spec.sql for query in sources)


def _ends_with_period(query: Query) -> bool:
    return "until" in names_in(query.spec.sql)
