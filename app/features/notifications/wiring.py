"""Creates the sender of notifications, and the background tasks that use it."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial

from app.features.notifications.alerts import Alert
from app.features.notifications.external_heartbeat import ExternalHeartbeat, can_schedule
from app.features.notifications.fallback import FallbackNotifier
from app.features.notifications.jobs import notification_protocol
from app.features.notifications.mentions import MentionNotifier
from app.features.notifications.notifier import Notifier
from app.features.notifications.sender import Sender
from app.node.context import NodeContext
from app.writes.policies import add_warning
from engine.core.alarms import Alarm
from engine.guard.namespace_set import NamespaceSet
from engine.history.queries.recent_failures import recent_failures
from engine.model.kinds import ValidatedResource


@dataclass
class AlertFeeds:
    """Alerts that other features compute. A feed returns None while its alerts are unknown."""

    forecasts: Callable[[], Sequence[Alert] | None] = lambda: None
    budgets: Callable[[], Sequence[Alert] | None] = lambda: None


def setup(node: NodeContext) -> None:
    node.hooks.protocols["notification"] = notification_protocol(node.get(sender))
    node.hooks.resource_checks.append(_warn_about_channels)
    node.hooks.resource_checks.append(partial(_warn_about_rules, node))
    node.hooks.resource_checks.append(partial(_check_attachments, node))


async def _check_attachments(node: NodeContext, documents: Sequence[ValidatedResource]) -> None:
    if any(document.kind == "rule" and document.body.get("attach") for document in documents):
        from app.features.notifications.rule_attachments import check_channels  # not at start-up

        await asyncio.to_thread(check_channels, node.view, documents)


async def _warn_about_rules(node: NodeContext, documents: Sequence[ValidatedResource]) -> None:
    if any(document.kind == "rule" for document in documents):
        from app.features.notifications.rule_warnings import warn_about_rules  # not at start-up

        warn_about_rules(node.view, documents)


async def _warn_about_channels(documents: Sequence[ValidatedResource]) -> None:
    for channel in (document for document in documents if document.kind == "channel"):
        from app.features.notifications.on_call_services import on_call_service  # not at start-up

        if (service := on_call_service(channel.secrets["address"])) and not service.key:
            message = (
                f"{channel.name}: {channel.body['where']}:// cannot follow an incident. Each "
                "message opens a new alert, and no recovery is sent, so close the alerts there"
            )
            add_warning("channel", (channel.namespace, channel.name), "address", message)


def alarms(node: NodeContext, _namespaces: NamespaceSet) -> Iterator[Alarm]:
    if node.view.incidents():
        from app.features.notifications.delivery_alarms import delivery_alarms  # not at start-up

        yield from delivery_alarms(node.view, node.clock.now_us())


def sender(node: NodeContext) -> Sender:
    return Sender(node)


def alert_feeds(_node: NodeContext) -> AlertFeeds:
    return AlertFeeds()


def notifier(node: NodeContext) -> Notifier:
    feeds = node.get(alert_feeds)
    task = Notifier(
        node.id,
        node.store,
        node.clock,
        epoch=node.epoch,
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
    return FallbackNotifier(
        node.view, node.clock, node.control.fallback_alarms, node.get(sender).send
    )


def mention_notifier(node: NodeContext) -> MentionNotifier:
    console_url = node.config.notifications.console_url
    return MentionNotifier(node.id, node.store, node.clock, node.get(sender), console_url)


def external_heartbeat(node: NodeContext) -> ExternalHeartbeat:
    return ExternalHeartbeat(
        node.config.notifications.watcher_url,
        partial(can_schedule, node),
        node.egress.route(),
    )
