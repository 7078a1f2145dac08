"""Event subscription monitoring: metrics on the leader, and alarms on every node."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from app.node.context import NodeContext
from engine.core.alarms import Alarm, AlarmCode
from engine.core.clock import SECOND_US, Clock
from engine.core.ids import Instant
from engine.guard.namespace_set import NamespaceSet
from engine.state.subscriptions import DeliveryPosition
from engine.state.view import View

GRACE_US: Final = 300 * SECOND_US
"""Time that a subscriber may be unreachable, such as during an upgrade, before an alarm."""


def enabled_subscriptions(view: View) -> Iterator[tuple[str, DeliveryPosition]]:
    """Yield the `namespace/name` and delivery progress of each enabled subscription."""
    for subscription in view.resources("subscription"):
        progress = view.delivery_position(subscription.key)
        if progress is not None and subscription.body.get("enabled", True):
            yield f"{subscription.namespace}/{subscription.name}", progress


def subscription_alarms(view: View, now: Instant) -> Iterator[Alarm]:
    """Yield alarms for subscriptions whose events cannot be delivered."""
    for name, progress in enabled_subscriptions(view):
        namespace, _, subject = name.partition("/")
        if progress.fault and progress.waits_since_us and now - progress.waits_since_us >= GRACE_US:
            yield Alarm(
                AlarmCode.SUBSCRIPTION_FAILING,
                f"events cannot be delivered to the subscription {name}: {progress.fault}",
                subject,
                namespace,
            )
        subscription = view.resource(f"subscription/{name}")
        if subscription and progress.missing_field(subscription.body.get("filter", "")):
            yield Alarm(
                AlarmCode.SUBSCRIPTION_FAILING,
                f"the subscription {name} reads a field that an event lacks, without testing it "
                f"with has(); chronosctl event subscription status {name} names it",
                subject,
                namespace,
            )
        if progress.has_abandoned_events:
            yield Alarm(
                AlarmCode.EVENTS_ABANDONED,
                f"the subscription {name} has abandoned events: see chronosctl event subscription "
                f"status {name}, correct the cause, and resend them",
                subject,
                namespace,
            )


class SubscriptionMetrics(Collector):
    """Prometheus collector for the delivery status of event subscriptions.

    Args:
        view: the cluster state.
        clock: the cluster clock.
        leads: returns whether this node is the leader.
    """

    def __init__(self, view: View, clock: Clock, leads: Callable[[], bool]):
        self._view = view
        self._clock = clock
        self._leads = leads

    def collect(self) -> Iterator[Metric]:
        """Yield the availability and lag of each subscription, on the leader only."""
        reached = GaugeMetricFamily(
            "chronos_subscription_up",
            "1 while the subscriber accepts events.",
            labels=("subscription",),
        )
        lag = GaugeMetricFamily(
            "chronos_subscription_lag_seconds",
            "Age in seconds of the oldest event that has not been delivered to the subscription.",
            labels=("subscription",),
        )
        now = self._clock.now_us()
        for name, progress in enabled_subscriptions(self._view) if self._leads() else ():
            reached.add_metric((name,), float(not progress.fault))
            since_us = progress.waits_since_us or now
            lag.add_metric((name,), max(0, now - since_us) / SECOND_US)
        yield from (reached, lag)

    def describe(self) -> Iterator[Metric]:
        """Describe no metrics, so that registration does not query the node before it starts."""
        return iter(())


def collector(node: NodeContext) -> SubscriptionMetrics:
    return SubscriptionMetrics(node.view, node.clock, node.is_leader)


def alarms(node: NodeContext, _namespaces: NamespaceSet) -> Iterator[Alarm]:
    return subscription_alarms(node.view, node.view.now_us)
