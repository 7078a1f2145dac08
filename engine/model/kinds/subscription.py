"""Event subscriptions: external programs to which events are delivered."""

from __future__ import annotations

from typing import Annotated, Final, Self

from pydantic import Field, SecretStr, field_validator, model_validator

from engine.core import limits
from engine.model.connected import ConnectionMixin
from engine.model.events.event import CLUSTER_EVENT_PREFIX, matches_event_type
from engine.model.kinds import Spec, kind
from engine.model.kinds.connection import check_no_credentials, check_reference
from engine.model.validation.checked import Description, Expression, reference_schema

EVERYWHERE: Final = "*"


@kind("subscription", plural="subscriptions")
class SubscriptionSpec(ConnectionMixin, Spec):
    """A subscription that delivers events to a program over HTTP or through a message broker."""

    event_types: Annotated[
        tuple[Annotated[str, Field(min_length=1, max_length=200)], ...],
        Field(min_length=1, max_length=limits.LIST_ITEMS.maximum),
    ]
    """The event types to deliver, such as com.example.order.*. The cluster's own types begin with
    chronos., such as chronos.job.failed."""
    filter: Annotated[Expression, Field(max_length=limits.EXPRESSION_LENGTH.maximum)] = ""
    """A CEL expression that selects the events to deliver, such as event.data.total > 100."""
    namespaces: Annotated[
        tuple[Annotated[str, Field(min_length=1, max_length=128)], ...],
        Field(max_length=limits.LIST_ITEMS.maximum),
    ] = ()
    """The namespaces whose run and anomaly events are delivered, if those types are selected. *
    includes all namespaces and cluster events. If empty, the subscription's own namespace."""
    key: Annotated[Expression, Field(max_length=limits.EXPRESSION_LENGTH.maximum)] = ""
    """An expression, such as event.data.customer, that orders delivery: events with the same value
    are delivered one at a time. Without it, events are delivered concurrently."""
    url: Annotated[str, Field(max_length=2_000, pattern=r"^(https?://[^\s]+)?$")] = ""
    """The URL to which each event is posted."""
    secret: SecretStr = SecretStr("")
    """The secret that signs each request, in Standard Webhooks format: whsec_ followed by a base64
    key."""
    connection: Annotated[str, Field(json_schema_extra=reference_schema("connection"))] = ""
    """The connection to deliver to instead of a url: Kafka, NATS, RabbitMQ, Redis, MQTT, or
    authenticated HTTP."""
    topic: Annotated[str, Field(max_length=500, pattern=r"^[^\x00-\x1f\x7f]*$")] = ""
    """The destination on the connection: a topic (Kafka, MQTT), a subject (NATS), a queue
    (RabbitMQ), a stream (Redis) or a path such as /events (HTTP)."""
    retries: Annotated[int, Field(ge=0, le=100)] = 10
    """How many times a rejected event is retried before its delivery is abandoned."""
    enabled: bool = True
    """Whether events are delivered. While the subscription is disabled, they wait in the
    history."""
    description: Description = ""

    _check_references = field_validator("connection")(check_reference)
    _check_url = field_validator("url")(check_no_credentials)

    @model_validator(mode="after")
    def _check_destination(self) -> Self:
        if bool(self.url) == bool(self.connection):
            raise ValueError("needs exactly one of url and connection")
        if self.topic and not self.connection:
            raise ValueError("topic is only valid with a connection")
        if self.secret.get_secret_value() and not self.url:
            raise ValueError(
                "secret is only valid with a url; a connection has its own credentials"
            )
        return self

    def reads(self, namespace: str) -> tuple[str, ...]:
        """Return the namespaces about whose runs the subscription delivers events."""
        if not any(event_type.startswith(CLUSTER_EVENT_PREFIX) for event_type in self.event_types):
            return ()
        return ("",) if EVERYWHERE in self.namespaces else self.namespaces or (namespace,)

    def accepts_event(self, own_namespace: str, type_: str, namespace: str) -> bool:
        """Return whether this subscription accepts events of a type from a namespace.

        The cluster's own events have no namespace. External events must have been sent to the
        subscription's own namespace.
        """
        if not matches_event_type(type_, self.event_types):
            return False
        accepted_namespaces = (type_.startswith(CLUSTER_EVENT_PREFIX) and self.namespaces) or (
            own_namespace,
        )
        return namespace in accepted_namespaces or EVERYWHERE in accepted_namespaces
