"""RabbitMQ: publishes a message to an exchange, which routes it to the bound queues."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, ClassVar, Final, Self

from pydantic import AfterValidator, Field, model_validator

from engine.core.durations import parse_duration
from engine.model.targets import protocol
from engine.model.targets.server import Message
from engine.model.validation.checked import Duration

NAME_BYTES_MAX: Final = 255


def _is_short(text: str) -> str:
    if len(text.encode()) > NAME_BYTES_MAX:
        raise ValueError(f"the routing key is longer than {NAME_BYTES_MAX} bytes")
    return text


@protocol("rabbitmq")
class RabbitMq(Message):
    """Options for publishing a RabbitMQ message."""

    METHOD: ClassVar[str] = "PUBLISH"
    PORTS: ClassVar[Mapping[str, int]] = {"amqp": 5672, "amqps": 5671}
    SECURED: ClassVar[str] = "amqps"
    PLACE: ClassVar[str] = "routing_key"

    exchange: Annotated[str, Field(pattern=r"^[A-Za-z0-9_.:@#,/+ -]*$", max_length=127)] = ""
    """The exchange to publish to. If empty, the default exchange, whose routing keys are queue
    names."""
    routing_key: Annotated[str, AfterValidator(_is_short)] = ""
    """The routing key by which the exchange selects queues."""
    mandatory: bool = True
    """Whether a message that reaches no queue is a failure."""
    persistent: bool = True
    """Whether the message survives a server restart in a durable queue."""
    priority: Annotated[int | None, Field(ge=0, le=255)] = None
    """The message's priority, in queues that support priorities."""
    expiration: Duration = ""
    """How long the message may wait in a queue, such as 5m. If empty, it never expires."""

    @model_validator(mode="after")
    def _check_destination(self) -> Self:
        if not self.exchange and not self.routing_key:
            raise ValueError(
                "the RabbitMQ job needs an exchange, or the name of a queue as its routing_key"
            )
        return self

    @property
    def expiration_ms(self) -> int | None:
        """The message's expiration in milliseconds; None if it never expires."""
        return parse_duration(self.expiration) // 1_000 if self.expiration else None

    @property
    def place(self) -> str:
        """The exchange and the routing key."""
        return "/".join(filter(None, (self.exchange, self.routing_key)))
