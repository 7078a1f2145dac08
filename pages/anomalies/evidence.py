"""Reads what the charts of several anomalies need, with concurrent requests."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING, Final, NamedTuple

from app.client.errors import ApiError
from app.console.session import Console
from pages.anomalies.wording import failing_hour
from pages.explore.trend_tiles import read_anomaly_trends

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

REQUESTS_MAX: Final = 3


class Evidence(NamedTuple):
    """The trend of each anomaly that has one, and the runs of each failing hour, by their IDs."""

    trends: Mapping[str, types.Trend]
    runs: Mapping[str, types.AnomalyRuns]


def read_evidence(console: Console, anomalies: Sequence[types.Finding]) -> Evidence:
    """Return the evidence of anomalies. What the node cannot read is left out."""

    def read_runs(identity: str) -> types.AnomalyRuns | None:
        try:
            return console.client.findings.list_anomaly_runs(identity)
        except ApiError:  # a full chart then reports the error
            return None

    by_hour = [anomaly["id"] for anomaly in anomalies if failing_hour(anomaly)]
    others = [anomaly["id"] for anomaly in anomalies if anomaly["id"] not in by_hour]
    with ThreadPoolExecutor(REQUESTS_MAX) as pool:
        responses = zip(by_hour, pool.map(read_runs, by_hour), strict=True)
        trends = read_anomaly_trends(console, others)
        return Evidence(trends, {key: runs for key, runs in responses if runs and runs["hours"]})
