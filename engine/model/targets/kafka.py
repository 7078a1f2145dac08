"""Kafka: a message of a topic, stored by all replicas that are in step."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, ClassVar, Final
from urllib.parse import parse_qsl

from pydantic import Field, field_validator

from engine.model.connection import Connection, connection_of, split_url
from engine.model.targets import protocol
from engine.model.targets.server import Message

MECHANISM: Final = "sasl_mechanism"
MECHANISMS: Final = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")


def mechanism_of(server: Connection) -> str:
    """How a password is shown to a server: what its URL says, otherwise as it is.

    >>> mechanism_of(Connection("kafka://a,b?sasl_mechanism=scram-sha-512"))
    'SCRAM-SHA-512'

    Raises:
        ValueError: it says something else, or what no server here knows.
    """
    said = dict(parse_qsl(split_url(server.url).query, keep_blank_values=True))
    mechanism = said.pop(MECHANISM, MECHANISMS[0]).upper()
    if said:
        raise ValueError(f"has the parameter {next(iter(said))[:40]!r}; it knows {MECHANISM} only")
    if mechanism not in MECHANISMS:
        raise ValueError(f"has the {MECHANISM} {mechanism[:40]!r}; one of {', '.join(MECHANISMS)}")
    return mechanism


@protocol("kafka")
class Kafka(Message):
    """What is written, and where in its topic."""

    METHOD: ClassVar[str] = "PRODUCE"
    PORTS: ClassVar[Mapping[str, int]] = {"kafka": 9092, "kafka+ssl": 9092}
    SECURED: ClassVar[str] = "kafka+ssl"
    KEY: ClassVar[str] = "key"

    topic: Annotated[str, Field(pattern=r"^[A-Za-z0-9._-]{1,249}$")]
    key: Annotated[
        str,
        Field(max_length=1_000, description="Messages of one key stay in one partition."),
    ] = ""
    partition: Annotated[
        int | None,
        Field(ge=0, le=2**31 - 1, description="From 0; by the key, if left out, or any."),
    ] = None

    @field_validator("url")
    @classmethod
    def _knows_its_mechanism(cls, url: str) -> str:
        if url:
            mechanism_of(connection_of(url))
        return url

    @property
    def place(self) -> str:
        """The topic."""
        return self.topic
