"""Creates the background task that delivers events to subscriptions."""

from __future__ import annotations

from app.features.subscriptions.deliveries import SubscriptionManager
from app.node.context import NodeContext


def subscription_manager(node: NodeContext) -> SubscriptionManager:
    return SubscriptionManager(
        node.id,
        node.store,
        node.history,
        node.keyring,
        epoch=node.epoch,
        clock=node.store.log_time,
        make_worker=node.dispatch.create_worker,
    )
