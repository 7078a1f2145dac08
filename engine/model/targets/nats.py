"""NATS: publishes a message, sends a request to a service, or appends to a stream."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, ClassVar, Literal

from pydantic import Field

from engine.model.targets import protocol
from engine.model.targets.server import Message


@protocol("nats")
class Nats(Message):
    """Options for publishing a NATS message."""

    METHOD: ClassVar[str] = "PUBLISH"
    PORTS: ClassVar[Mapping[str, int]] = {"nats": 4222, "tls": 4222}
    SECURED: ClassVar[str] = "tls"
    PLACE: ClassVar[str] = "subject"

    subject: Annotated[str, Field(pattern=r"^[^\s*>.]+(\.[^\s*>.]+)*$", max_length=500)]
    """The NATS subject to publish to, such as a.b."""
    delivery: Literal["jetstream", "request", "core"] = "jetstream"
    """What counts as delivered. jetstream: a stream has stored the message, once for all attempts
    of a run. request: a service has replied. core: the server has received it, even if there are no
    subscribers."""

    @property
    def place(self) -> str:
        """The NATS subject."""
        return self.subject
