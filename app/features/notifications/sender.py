"""Renders the messages of incidents, and sends notifications to a cluster's channels."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from math import ceil

from app.features.notifications.sending import (
    NotificationContent,
    Undelivered,
    backend_for,
    sensitive_parts,
    using_route,
)
from app.node.context import NodeContext
from engine.core.alarms import AlarmCode
from engine.core.ids import Instant, incident_id
from engine.dispatch.http.outbound import HostRefused
from engine.dispatch.secrets.redactor import redact
from engine.model.incident import AlertKind, Incident, Message, NotificationReason


class Sender:
    """Sends notifications to the channels of a cluster."""

    def __init__(self, node: NodeContext):
        self._node = node
        self._view = node.view
        self._clock = node.clock
        self._rate_limits: dict[str, tuple[str, int]] = {}
        """For each rate-limited channel, its encrypted address and when the limit ends."""

    def send(self, incident: Incident, message: Message) -> None:
        """Send one message of an incident, and return once its channel has accepted it.

        Raises:
            Undelivered: the channel did not accept it, or no longer exists.
        """
        note = self.note(incident, message)
        if incident.identity.alarm_code == AlarmCode.RESOURCES_SUSPENDED:
            # even if the channel is suspended, or alerts could stop unnoticed
            self._deliver(message.channel, note)
        else:
            self.send_to_channel(message.channel, note)

    def has(self, channel: str) -> bool:
        """Return whether a channel with this key exists."""
        return self._view.resource(channel) is not None

    def send_to_channel(self, channel: str, note: NotificationContent) -> None:
        """Send a notification to the channel with this key. Raises the same errors as `send`."""
        if reason := self._view.suspension(channel):
            raise Undelivered(f"the channel is {reason}")
        self._deliver(channel, note)

    @contextmanager
    def opened(self, channel: str) -> Iterator[str]:
        """Provide a channel's address, and apply its network route within the context.

        After a service has responded with `Retry-After`, this fails until that time has passed,
        because a rate limit covers all messages of the channel.

        Raises:
            Undelivered: for any error within the context, with the address redacted.
        """
        resource = self._view.resource(channel)
        if resource is None:
            raise Undelivered("the notification channel was deleted", is_final=True)
        sealed = resource.sealed["address"]
        limited_address, until_us = self._rate_limits.get(channel, ("", 0))
        if limited_address == sealed and (wait_us := until_us - self._clock.monotonic_us()) > 0:
            reason = f"the service accepts no messages for another {ceil(wait_us / 1e6)} s"
            raise Undelivered(f"{reason} (Retry-After)", retry_after_us=wait_us)
        address = self._node.keyring.open(sealed, f"{channel}.address")
        try:
            with using_route(self._node.egress.route(resource.namespace)):
                yield address
        except Exception as error:  # a server's error may quote the secret address
            reason = redact(str(error) or type(error).__name__, sensitive_parts(address))
            if not isinstance(error, Undelivered):
                raise Undelivered(reason, is_final=isinstance(error, HostRefused)) from None
            if wait_us := error.retry_after_us:
                self._rate_limits[channel] = sealed, self._clock.monotonic_us() + wait_us
            raise Undelivered(
                reason, is_final=error.is_final, retry_after_us=wait_us, is_partial=error.is_partial
            ) from None

    def _deliver(self, channel: str, note: NotificationContent) -> None:
        with self.opened(channel) as address:
            backend_for(address)(address, note)

    def test(self, channel: str, actor: str, now: Instant) -> None:
        """Send a test message to a channel. Raises the same errors as `send`."""
        cause = f"{actor} sent a test message to this channel"
        incident = Incident(
            id=incident_id(f"test:{actor}", now),
            key="test",
            kind=AlertKind.ALARM,
            title="Chronos can reach you here",
            cause=cause,
            opened_us=now,
            last_us=now,
            resolved_us=now,  # so that no alert stays open
        )
        note = self.note(incident, incident.message(channel, NotificationReason.RESOLVED, now))
        self.send_to_channel(
            channel, note._replace(title=incident.title, text=cause, html="", is_test=True)
        )

    def note(self, incident: Incident, message: Message) -> NotificationContent:
        """Render a message of an incident. Blocks while it reads the history."""
        from app.features.notifications.rendering import MessageRenderer  # not at start-up

        return MessageRenderer(self._node, incident, message).render()
