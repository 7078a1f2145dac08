"""Caches the trends of anomalies, which every open Overview reads on each of its refreshes."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from threading import Lock
from typing import Final, NamedTuple

from analytics.charts.trends import Trend
from app.node.context import NodeContext
from app.node.services import Services
from engine.core.clock import MINUTE_US
from engine.core.ids import Instant
from engine.guard.access import Access

TRENDS_MAX: Final = 256
AGE_MAX_US: Final = MINUTE_US
"""A trend may lack the runs of this long. A change of any anomaly replaces it at once."""


class _Entry(NamedTuple):
    trend: Trend
    access: Access
    version: object
    expires_us: Instant


class TrendCache:
    """The latest trends of one node, each for the callers with the same permissions.

    Its methods block, and can be called from any thread.
    """

    def __init__(self, node: NodeContext):
        self._history = node.history
        self._entries: dict[tuple[str, str], _Entry] = {}
        self._lock = Lock()

    def get(
        self,
        services: Services,
        ids: Sequence[str],
        zone: str,
        compute: Callable[[Sequence[str]], list[Trend]],
    ) -> list[Trend]:
        """Return the trends of anomalies in the order of their IDs. Missing ones are computed."""
        history, now_us = self._history, services.clock.now_us()
        version = history.progress.last_indexes.get("findings"), history.exported_revision
        trends = {
            anomaly_id: entry.trend
            for anomaly_id in ids
            if (entry := self._entries.get((anomaly_id, zone)))
            and entry.version == version
            and now_us < entry.expires_us
            and entry.access.has_same_grants(services.access)
        }
        missing = [anomaly_id for anomaly_id in ids if anomaly_id not in trends]
        for trend in compute(missing) if missing else ():
            trends[trend.anomaly_id] = trend
            entry = _Entry(trend, services.access, version, now_us + AGE_MAX_US)
            self._store((trend.anomaly_id, zone), entry)
        return [trends[anomaly_id] for anomaly_id in dict.fromkeys(ids) if anomaly_id in trends]

    def _store(self, key: tuple[str, str], entry: _Entry) -> None:
        with self._lock:
            self._entries.pop(key, None)
            self._entries[key] = entry
            if len(self._entries) > TRENDS_MAX:
                del self._entries[next(iter(self._entries))]
