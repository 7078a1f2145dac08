"""Creates the sender of notifications, and the background tasks that use it."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial

from app.features.notifications.alerts import Alert
from app.features.notifications.excerpts import recorded_output
from app.features.notifications.external_heartbeat import ExternalHeartbeat
from app.features.notifications.fallback import FallbackNotifier
from app.features.notifications.jobs import notification_protocol
from app.features.notifications.mentions import MentionNotifier
from app.features.notifications.notifier import Notifier
from app.features.notifications.outstanding_work import outstanding_lines
from app.features.notifications.sending import Sender
from app.features.tracing.wiring import trace_url
from app.node.context import NodeContext
from engine.core.alarms import Alarm
from engine.guard.namespace_set import NamespaceSet
from engine.history.queries.recent_failures import recent_failures


@dataclass
class AlertFeeds:
    """Alerts that other features compute. A feed returns None while its alerts are unknown."""

    forecasts: Callable[[], Sequence[Alert] | None] = lambda: None
    budgets: Callable[[], Sequence[Alert] | None] = lambda: None


def setup(node: NodeContext) -> None:
    node.hooks.protocols["notification"] = notification_protocol(node.get(sender))


def alarms(node: NodeContext, _namespaces: NamespaceSet) -> Iterator[Alarm]:
    if node.view.incidents():
        from app.features.notifications.delivery_alarms import delivery_alarms  # not at start-up

        yield from delivery_alarms(node.view, node.clock.now_us())


def sender(node: NodeContext) -> Sender:
    return Sender(
        node.view,
        node.keyring,
        node.config.notifications.console_url,
        node.config.notifications.api_url,
        node.replication.queries.last_successes,
        partial(trace_url, node),
        output=partial(recorded_output, node.history, node.view),
        outstanding=partial(outstanding_lines, node.history, node.view),
        egress=node.egress,
        clock=node.clock,
        node_url=node.config.server.http.url(),
    )


def alert_feeds(_node: NodeContext) -> AlertFeeds:
    return AlertFeeds()


def notifier(node: NodeContext) -> Notifier:
    feeds = node.get(alert_feeds)
    task = Notifier(
        node.id,
        node.store,
        node.clock,
        epoch=node.epoch,
        level=node.level,
        alarms=lambda: node.control.alarms(),  # noqa: PLW0108  # set later
        send=node.get(sender).send,
        tallies=node.replication.queries.tallies,
        foreseen=lambda: feeds.forecasts(),  # noqa: PLW0108  # set later
        spent=lambda: feeds.budgets(),  # noqa: PLW0108  # set later
        past_failures=partial(recent_failures, node.history),
        history=node.history,
    )
    node.replication.replica.subscribe(task.on_committed, contain_errors=True)
    return task


def fallback_notifier(node: NodeContext) -> FallbackNotifier:
    return FallbackNotifier(node.view, node.clock, node.tasks.alarms, node.get(sender).send)


def mention_notifier(node: NodeContext) -> MentionNotifier:
    console_url = node.config.notifications.console_url
    return MentionNotifier(node.id, node.store, node.clock, node.get(sender), console_url)


def external_heartbeat(node: NodeContext) -> ExternalHeartbeat:
    return ExternalHeartbeat(
        node.config.notifications.watcher_url,
        lambda: node.control.health_problem() is None,
        node.egress.route(),
    )
