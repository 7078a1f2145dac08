"""Kafka: writes a message to a topic and waits for all in-sync replicas to store it."""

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
    """Return the SASL mechanism in a Kafka server's URL; the default is PLAIN.

    >>> mechanism_of(Connection("kafka://a,b?sasl_mechanism=scram-sha-512"))
    'SCRAM-SHA-512'

    Raises:
        ValueError: the URL has another parameter, or an unsupported mechanism.
    """
    parameters = dict(parse_qsl(split_url(server.url).query, keep_blank_values=True))
    mechanism = parameters.pop(MECHANISM, MECHANISMS[0]).upper()
    if parameters:
        raise ValueError(
            f"the Kafka URL has the parameter {next(iter(parameters))[:40]!r}; only "
            f"{MECHANISM} is supported"
        )
    if mechanism not in MECHANISMS:
        raise ValueError(
            f"the Kafka URL has the unknown {MECHANISM} {mechanism[:40]!r}; use one of "
            f"{', '.join(MECHANISMS)}"
        )
    return mechanism


@protocol("kafka")
class Kafka(Message):
    """Options for writing a message to a Kafka topic."""

    METHOD: ClassVar[str] = "PRODUCE"
    PORTS: ClassVar[Mapping[str, int]] = {"kafka": 9092, "kafka+ssl": 9092}
    SECURED: ClassVar[str] = "kafka+ssl"
    KEY: ClassVar[str] = "key"

    topic: Annotated[str, Field(pattern=r"^[A-Za-z0-9._-]{1,249}$")]
    """The Kafka topic to write to."""
    key: Annotated[str, Field(max_length=1_000)] = ""
    """The message key. Messages with the same key go to the same partition."""
    partition: Annotated[int | None, Field(ge=0, le=2**31 - 1)] = None
    """The partition number, from 0. If empty, the key selects it, or any partition is used."""

    @field_validator("url")
    @classmethod
    def _knows_its_mechanism(cls, url: str) -> str:
        if url:
            mechanism_of(connection_of(url))
        return url

    @property
    def place(self) -> str:
        """The Kafka topic."""
        return self.topic
