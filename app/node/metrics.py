"""A node's Prometheus metrics, in a private registry so two nodes can share a process."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Final

from prometheus_client import (
    CollectorRegistry,
    Counter,
    Histogram,
    PlatformCollector,
    ProcessCollector,
    generate_latest,
)
from prometheus_client.core import GaugeMetricFamily
from prometheus_client.registry import Collector

from engine.core.version import LEVEL, VERSION

CONTENT_TYPE: Final = "text/plain; version=0.0.4; charset=utf-8"
GAUGES: Final = {
    "chronos_jobs": "Number of jobs in the cluster.",
    "chronos_jobs_total": "Same as chronos_jobs, under the name that other programs expect.",
    "chronos_jobs_enabled": "Number of enabled jobs, which run on their schedule.",
    "chronos_jobs_failing": (
        "Number of jobs whose health is failing or missed, including jobs without their own series."
    ),
    "chronos_jobs_overdue": (
        "Number of jobs due over two minutes ago and not yet started or skipped, unless they "
        "wait for a run or a pause to end."
    ),
    "chronos_executions_open": "Number of runs that have not finished.",
    "chronos_executions_running": "Number of runs with an attempt in progress.",
    "chronos_executions_in_progress": "Same as chronos_executions_running.",
    "chronos_dispatch_in_flight": "Number of attempts in progress on this node.",
    "chronos_dispatch_queued": "Number of attempts waiting for a concurrency slot on this node.",
    "chronos_raft_applied_index": "Index of the last Raft log entry applied on this node.",
    "chronos_raft_commit_index": (
        "Index of the last Raft log entry stored on a majority of the nodes."
    ),
    "chronos_raft_last_contact_seconds": (
        "Seconds since this node's last contact with the leader; 0 on the leader."
    ),
    "chronos_raft_is_leader": "1 if this node is the leader, otherwise 0.",
    "chronos_raft_peers": "Number of nodes that this node is connected to, including itself.",
    "chronos_history_lag_entries": (
        "Number of log entries applied on this node but not yet written to the history."
    ),
    "chronos_history_rows": "Number of rows in this node's history.",
    "chronos_history_bytes": "Disk space used by this node's history, excluding exported files.",
    "chronos_history_oldest_timestamp_seconds": (
        "Unix time of the oldest run in the history; 0 if there is none."
    ),
    "chronos_history_removed_rows": (
        "Number of history rows deleted by retention since this node started."
    ),
    "chronos_leader": "1 if this node is the leader, otherwise 0.",
    "chronos_ready": "1 if this node can serve requests, as reported by /ready.",
    "chronos_alarms": "Number of active alarms in the cluster, as this node's status lists them.",
    "chronos_traced_attempts": (
        "Number of attempts whose spans the tracing backend accepted since this node started."
    ),
    "chronos_untraced_attempts": (
        "Number of attempts whose spans never reached the tracing backend."
    ),
    "chronos_certificate_expiry_timestamp_seconds": (
        "Unix time at which this node's TLS certificate or its chain expires; absent without TLS."
    ),
    "chronos_certificate_expiring": "1 if this node's TLS certificate expires soon or has expired.",
    "chronos_uptime_seconds": "Seconds since this node started.",
    "chronos_clock_offset_seconds": (
        "Seconds by which this node's clock is ahead of the cluster's time."
    ),
}
_BUCKETS: Final = (0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30)


class Metrics:
    """A node's request metrics, and gauges that are read from `probe` on each scrape.

    Args:
        probe: returns values by the names in `GAUGES`. Names that it omits are not exported.
        collectors: further Prometheus collectors to export.
    """

    def __init__(self, probe: Callable[[], Mapping[str, float]], *collectors: Collector):
        self.registry = CollectorRegistry()
        self._requests = Counter(
            "chronos_http_requests",
            "Number of HTTP requests served.",
            ("method", "route", "status"),
            registry=self.registry,
        )
        self._seconds = Histogram(
            "chronos_http_request_duration_seconds",
            "Time from the first byte of an HTTP request to the last byte of its response.",
            ("route",),
            buckets=_BUCKETS,
            registry=self.registry,
        )
        for collector in (_Gauges(probe), *collectors):
            self.registry.register(collector)
        ProcessCollector(registry=self.registry)
        PlatformCollector(registry=self.registry)

    def count_request(self, method: str, route: str, status: int, duration_us: int) -> None:
        """Record one HTTP response. `route` is the path template, so IDs add no new series."""
        self._requests.labels(method, route, str(status)).inc()
        self._seconds.labels(route).observe(duration_us / 1e6)

    def render(self) -> bytes:
        """Return all metrics in Prometheus text format 0.0.4."""
        return generate_latest(self.registry)


class _Gauges(Collector):
    def __init__(self, probe: Callable[[], Mapping[str, float]]):
        self._probe = probe

    def collect(self) -> Iterator[GaugeMetricFamily]:
        values = self._probe()
        for name, help_text in GAUGES.items():
            if name in values:
                yield GaugeMetricFamily(name, help_text, value=values[name])
        build = GaugeMetricFamily(
            "chronos_build_info",
            "Always 1; the labels give this node's version and log format level.",
            labels=("version", "level"),
        )
        build.add_metric((VERSION, str(LEVEL)), 1)
        yield build

    def describe(self) -> Iterator[GaugeMetricFamily]:
        """Describe no metrics, so that registration does not query the node before it starts."""
        return iter(())
