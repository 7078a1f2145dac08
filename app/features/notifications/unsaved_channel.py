"""Sends a test message to a notification channel that has not been saved."""

from __future__ import annotations

from app.features.notifications.sender import Sender
from app.features.notifications.sending import (
    NotificationContent,
    Undelivered,
    backend_for,
    sensitive_parts,
    using_route,
)
from app.node.context import NodeContext
from engine.dispatch.secrets.redactor import redact


class UnsavedChannelSender(Sender):
    """Sends to a given address, over the network route that a channel in `namespace` would use."""

    def __init__(self, node: NodeContext, namespace: str, address: str):
        super().__init__(node)
        self._route = node.egress.route(namespace)
        self._address = address

    def send_to_channel(self, channel: str, note: NotificationContent) -> None:
        try:
            with using_route(self._route):
                backend_for(self._address)(self._address, note)
        except Exception as error:  # a server's error may quote the secret address
            reason = str(error) or type(error).__name__
            raise Undelivered(redact(reason, sensitive_parts(self._address))) from None
