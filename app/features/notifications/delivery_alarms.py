"""Raises an alarm for each channel whose latest notification failed permanently."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from engine.core.ids import Instant
from engine.guard.namespace_set import NamespaceSet
from engine.model.incident import AlertKind, Message
from engine.state.view import View

ALARM_WINDOW_US: Final = 2 * 86_400_000_000
"""Age up to which a failed message raises the alarm. Retries can take the first day."""
_TITLE_STARTS: Final = ("a notification did not reach", "a notification could not be delivered")


def delivery_alarms(view: View, namespaces: NamespaceSet, now: Instant) -> Iterator[str]:
    """Yield the alarms for the channels in some namespaces.

    An alarm ends when its channel delivers a later message or is edited.
    """
    latest: dict[str, Message] = {}
    for incident in view.incidents():
        # The failure to report this alarm to the broken channel must not prolong the alarm.
        is_own = incident.kind is AlertKind.ALARM and incident.title.startswith(_TITLE_STARTS)
        for message in incident.messages:
            if message.due_us is None and not (is_own and message.error):
                other = latest.get(message.channel, message)
                latest[message.channel] = max(message, other, key=_sent_us)
    for key, message in sorted(latest.items()):
        channel = view.resource(key) if message.error else None
        if channel is None or channel.namespace not in namespaces:
            continue
        if _sent_us(message) >= max(channel.updated_us, now - ALARM_WINDOW_US):
            name = f"{channel.namespace}/{channel.name}"
            hint = f"see the error with chronosctl alert channel test {name}"
            if message.delivered_us:
                yield f"a notification did not reach all recipients of the channel {name}: {hint}"
            else:
                yield f"a notification could not be delivered to the channel {name}: {hint}"


def _sent_us(message: Message) -> Instant:
    return max(message.made_us, message.delivered_us)
