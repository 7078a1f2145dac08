"""Creates the background tasks of access control."""

from __future__ import annotations

from app.features.access.first_admin import FirstAdministrator
from app.features.access.owner_monitor import OwnerMonitor
from app.node.context import NodeContext
from app.node.datadir import ADMIN_PASSWORD


def owner_monitor(node: NodeContext) -> OwnerMonitor:
    return OwnerMonitor(node.id, node.store, node.clock, lambda: node.owners, node.epoch)


def first_administrator(node: NodeContext) -> FirstAdministrator:
    return FirstAdministrator(
        node.accounts,
        node.gate.resources,
        node.view,
        leads=lambda: node.epoch() > 0,
        file=node.data_dir / ADMIN_PASSWORD,
        url=node.config.server.http.url(),
    )
