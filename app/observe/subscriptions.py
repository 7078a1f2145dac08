"""How subscriptions do: metrics, which the leader shows, and alarms, which every node has."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from engine.core.clock import SECOND_US, Clock
from engine.core.ids import Instant
from engine.guard.places import Places
from engine.state.subscriptions import Delivered
from engine.state.view import View

GRACE_US: Final = 300 * SECOND_US
"""So long a program may be away, as for an upgrade, before somebody should look."""


def served(view: View) -> Iterator[tuple[str, Delivered]]:
    """The subscriptions that are on, as `namespace/name`, and how far each is."""
    for one in view.resources("subscription"):
        known = view.delivered(one.key)
        if known is not None and one.body.get("enabled", True):
            yield f"{one.namespace}/{one.name}", known


def failing(view: View, now: Instant, namespaces: Places) -> Iterator[str]:
    """The alarms for the subscriptions of these namespaces whose events cannot be delivered."""
    for name, known in served(view):
        if name.partition("/")[0] not in namespaces:
            continue
        if known.fault and known.waits_since_us and now - known.waits_since_us >= GRACE_US:
            yield f"events wait for the subscription {name}: {known.fault}"


class SubscriptionMetrics(Collector):
    """Shows what the log knows of subscriptions.

    Args:
        view: where they are known.
        clock: the cluster's time.
        leads: whether this node is the leader.
    """

    def __init__(self, view: View, clock: Clock, leads: Callable[[], bool]):
        self._view = view
        self._clock = clock
        self._leads = leads

    def collect(self) -> Iterator[Metric]:
        """Two series for each."""
        reached = GaugeMetricFamily(
            "chronos_subscription_up",
            "1 while the program of a subscription takes events.",
            labels=("subscription",),
        )
        lag = GaugeMetricFamily(
            "chronos_subscription_lag_seconds",
            "How long ago the oldest event happened that waits for a subscription.",
            labels=("subscription",),
        )
        now = self._clock.now_us()
        for name, known in served(self._view) if self._leads() else ():
            reached.add_metric((name,), float(not known.fault))
            since_us = known.waits_since_us or now
            lag.add_metric((name,), max(0, now - since_us) / SECOND_US)
        yield from (reached, lag)

    def describe(self) -> Iterator[Metric]:
        """Nothing, so that registering does not ask the node before it runs."""
        return iter(())
