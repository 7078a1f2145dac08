"""Creates the background tasks that send notifications."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial

from app.features.notifications.alerts import Alert
from app.features.notifications.external_heartbeat import ExternalHeartbeat
from app.features.notifications.fallback import FallbackNotifier
from app.features.notifications.mentions import MentionNotifier
from app.features.notifications.notifier import Notifier
from app.node.context import NodeContext
from engine.history.queries.recent_failures import recent_failures


@dataclass
class AlertFeeds:
    """Alerts that other features compute. A feed returns None while its alerts are unknown."""

    forecasts: Callable[[], Sequence[Alert] | None] = lambda: None
    budgets: Callable[[], Sequence[Alert] | None] = lambda: None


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
        alarms=lambda: node.control.status()["alarms"],
        send=node.dispatch.sender.send,
        tallies=node.replication.queries.tallies,
        foreseen=lambda: feeds.forecasts(),  # noqa: PLW0108  # set later
        spent=lambda: feeds.budgets(),  # noqa: PLW0108  # set later
        past_failures=partial(recent_failures, node.history),
    )
    node.replication.replica.subscribe(task.take, contain_errors=True)
    return task


def fallback_notifier(node: NodeContext) -> FallbackNotifier:
    return FallbackNotifier(node.view, node.clock, node.tasks.alarms, node.dispatch.sender.send)


def mention_notifier(node: NodeContext) -> MentionNotifier:
    console_url = node.config.notifications.console_url
    return MentionNotifier(node.id, node.store, node.clock, node.dispatch.sender, console_url)


def external_heartbeat(node: NodeContext) -> ExternalHeartbeat:
    return ExternalHeartbeat(
        node.config.notifications.watcher_url,
        lambda: node.control.ailment() is None,
        node.egress.route(),
    )
