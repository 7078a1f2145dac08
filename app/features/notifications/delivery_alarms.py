"""Raises an alarm for each channel whose latest notification failed permanently."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from engine.core.alarms import Alarm, AlarmCode
from engine.core.ids import Instant
from engine.model.incident import Message
from engine.state.view import View

ALARM_WINDOW_US: Final = 2 * 86_400_000_000
"""Age up to which a failed message raises the alarm. Retries can take the first day."""


def delivery_alarms(view: View, now: Instant) -> Iterator[Alarm]:
    """Yield an alarm for each channel whose latest message failed.

    An alarm ends when its channel delivers a later message or is edited.
    """
    latest: dict[str, Message] = {}
    for incident in view.incidents():
        # The failure to report this alarm to the broken channel must not prolong the alarm.
        is_own = incident.identity.alarm_code == AlarmCode.CHANNEL_FAILING
        for message in incident.messages:
            if message.due_us is None and not (is_own and message.error):
                other = latest.get(message.channel, message)
                latest[message.channel] = max(message, other, key=_sent_us)
    for key, message in sorted(latest.items()):
        channel = view.resource(key) if message.error else None
        if channel is None:
            continue
        if _sent_us(message) >= max(channel.updated_us, now - ALARM_WINDOW_US):
            name = f"{channel.namespace}/{channel.name}"
            hint = f"see the error with chronosctl alert channel test {name}"
            problem = (
                "did not reach all recipients of"
                if message.delivered_us
                else "could not be delivered to"
            )
            text = f"a notification {problem} the channel {name}: {hint}"
            yield Alarm(AlarmCode.CHANNEL_FAILING, text, channel.name, channel.namespace)


def _sent_us(message: Message) -> Instant:
    return max(message.made_us, message.delivered_us)
