"""Redis: appends to a stream or a list, or publishes a message to a channel."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, ClassVar, Literal, Self
from urllib.parse import urlsplit

from pydantic import Field, field_validator, model_validator

from engine.model.connection import Connection, connection_of
from engine.model.targets import protocol
from engine.model.targets.server import Message


def database_of(server: Connection) -> int:
    """Return the database number in a Redis server's URL, or 0 if there is none.

    >>> database_of(Connection("redis://host/3")), database_of(Connection("redis://host"))
    (3, 0)

    Raises:
        ValueError: the host is followed by something other than a database number.
    """
    parts = urlsplit(server.url)
    number = parts.path.strip("/")
    if (
        parts.query
        or parts.fragment
        or not ((number.isdecimal() and number.isascii()) or not number)
    ):
        raise ValueError(
            "the Redis URL may have only the number of a database after its host, such as /0"
        )
    return int(number or 0)


@protocol("redis")
class Redis(Message):
    """Options for writing a message to a Redis stream, list or channel."""

    METHOD: ClassVar[str] = "PUBLISH"
    PORTS: ClassVar[Mapping[str, int]] = {"redis": 6379, "rediss": 6379}
    SECURED: ClassVar[str] = "rediss"
    PLACE: ClassVar[str] = "key"

    key: Annotated[str, Field(min_length=1, max_length=500)]
    """The name of the Redis stream, list or channel."""
    delivery: Literal["stream", "list", "channel"] = "stream"
    """How the message is written. stream: as an entry with the headers and body as fields. list:
    the body is appended. channel: the body is published to current subscribers, even if there are
    none."""
    max_length: Annotated[int | None, Field(ge=1)] = None
    """The approximate number of latest entries that the stream retains. If empty, it retains
    all."""

    @field_validator("url")
    @classmethod
    def _names_a_database(cls, url: str) -> str:
        if url:
            database_of(connection_of(url))
        return url

    @model_validator(mode="after")
    def _check_max_length(self) -> Self:
        if self.max_length is not None and self.delivery != "stream":
            raise ValueError(
                "max_length is set for a Redis list or channel, but only streams support it"
            )
        return self

    @property
    def place(self) -> str:
        """The name of the Redis stream, list or channel."""
        return self.key
