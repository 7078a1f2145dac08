"""MQTT 5: publishes a message to the subscribers of a topic."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, ClassVar, Final, Literal

from pydantic import AfterValidator, Field

from engine.core.durations import parse_duration
from engine.model.targets import protocol
from engine.model.targets.server import Message
from engine.model.validation.checked import Duration

TOPIC_BYTES_MAX: Final = 65_535


def _is_topic(text: str) -> str:
    if any(mark in text for mark in "+#\0"):
        raise ValueError("the MQTT topic contains + or #, which are wildcards for subscribing only")
    if len(text.encode()) > TOPIC_BYTES_MAX:
        raise ValueError(f"the MQTT topic is longer than {TOPIC_BYTES_MAX} bytes")
    return text


@protocol("mqtt")
class Mqtt(Message):
    """Options for publishing an MQTT message."""

    METHOD: ClassVar[str] = "PUBLISH"
    PORTS: ClassVar[Mapping[str, int]] = {"mqtt": 1883, "mqtts": 8883}
    SECURED: ClassVar[str] = "mqtts"

    topic: Annotated[str, Field(min_length=1), AfterValidator(_is_topic)]
    """The MQTT topic to publish to, such as plant/7/pump."""
    qos: Literal[0, 1, 2] = 1
    """The quality of service. 0: the broker has read the message. 1: the broker has accepted it. 2:
    the broker has accepted it and delivers it to each subscriber exactly once."""
    retain: bool = False
    """Whether the broker retains the latest message for clients that subscribe later."""
    expiration: Duration = ""
    """How long the broker keeps the message for offline subscribers, such as 5m. If empty, it never
    expires."""

    @property
    def expiration_s(self) -> int | None:
        """The message's expiration in whole seconds, at least one; None if it never expires."""
        return -(-parse_duration(self.expiration) // 1_000_000) if self.expiration else None

    @property
    def place(self) -> str:
        """The MQTT topic."""
        return self.topic
