"""Triggers: start jobs in response to events."""

from __future__ import annotations

from typing import Annotated, Final, Literal, Self

from pydantic import (
    Field,
    SecretStr,
    field_validator,
    model_validator,
)

from engine.core import limits
from engine.core.clock import DAY_US, MINUTE_US
from engine.core.durations import parse_duration
from engine.core.ids import Instant
from engine.model.connected import ConnectionMixin
from engine.model.events.event import CLUSTER_EVENT_PREFIX
from engine.model.events.event_batch import Intake
from engine.model.events.hooks import SenderName
from engine.model.kinds import Spec, kind
from engine.model.kinds.connection import check_reference
from engine.model.kinds.rule import is_within, span_of
from engine.model.resource import Resource
from engine.model.validation.checked import (
    Description,
    Duration,
    Expression,
    TimeZone,
    reference_schema,
)
from engine.timing.local_days import first_instant_showing, wall_at
from engine.timing.zones import find_zone

KEY_MAX: Final = 200
DEFAULT_SETTLE: Final = "1m"


@kind("trigger", plural="triggers")
class TriggerSpec(ConnectionMixin, Spec):
    """A trigger that starts a job for each matching event, or for a batch or sequence of events."""

    job: Annotated[str, Field(min_length=1, json_schema_extra=reference_schema("job"))]
    """The job that the trigger starts. Its request can use event data, such as `${{ event.data.id
    }}`."""
    event_types: Annotated[
        tuple[Annotated[str, Field(min_length=1, max_length=200)], ...],
        Field(max_length=limits.LIST_ITEMS.maximum),
    ] = ()
    """The event types to accept, such as com.example.order.*. If empty, all types."""
    filter: Annotated[Expression, Field(max_length=limits.EXPRESSION_LENGTH.maximum)] = ""
    """A CEL expression that selects events, such as event.data.total > 100 && event.source ==
    '/shop'."""
    key: Annotated[Expression, Field(max_length=limits.EXPRESSION_LENGTH.maximum)] = ""
    """An expression, such as event.data.customer, that groups events: only those with the same
    value are batched together."""
    debounce: Duration = ""
    """Wait until no event has arrived for this long, then start one run with all events
    received."""
    batch: Annotated[int, Field(ge=0, le=limits.TRIGGER_BATCH.maximum)] = 0
    """Start a run as soon as this many events have arrived."""
    within: Duration = ""
    """Start a run at most this long after the first event, however many events have arrived."""
    throttle: Duration = ""
    """The minimum time between two runs. Events that arrive meanwhile start the next run."""
    sequence: Annotated[
        tuple[
            Annotated[Expression, Field(min_length=1, max_length=limits.EXPRESSION_LENGTH.maximum)],
            ...,
        ],
        Field(max_length=limits.TRIGGER_STEPS.maximum),
    ] = ()
    """Start a run once events that match these expressions have arrived in order, in the time set
    by `within`. For example: event.type == 'a', event.type == 'b'."""
    without: Annotated[Expression, Field(max_length=limits.EXPRESSION_LENGTH.maximum)] = ""
    """An expression for events that cancel the sequence. If set, the run starts only when `within`
    has elapsed."""
    between: str = ""
    """Start runs only during this time of day, such as 02:00-03:00. Events at other times wait."""
    timezone: TimeZone = "UTC"
    """The IANA time zone of `between`."""
    webhook: Literal[""] | SenderName = ""
    """The webhook sender that calls this trigger's own URL, /hooks/NAMESPACE/NAME. With token, any
    caller that presents the secret as a bearer token. The trigger then accepts no other events."""
    secret: SecretStr = SecretStr("")
    """The secret that signs the webhook, as configured at the sender."""
    files: Annotated[str, Field(max_length=1_000)] = ""
    """Watch for new files, such as /data/in/*.csv, in a directory that the nodes' settings allow.
    The trigger then accepts no other events."""
    settle: Duration = ""
    """How long a file must stay unchanged before it counts as complete, such as 5s. The default is
    a minute."""
    connection: Annotated[str, Field(json_schema_extra=reference_schema("connection"))] = ""
    """The connection from which to read messages: Kafka, NATS, RabbitMQ, Redis, MQTT or S3. The
    trigger then accepts no other events."""
    topic: Annotated[str, Field(max_length=500, pattern=r"^[^\x00-\x1f\x7f]*$")] = ""
    """What to read from the connection: a topic (Kafka, MQTT), a subject (NATS), a queue
    (RabbitMQ), a stream (Redis), or objects such as bucket/in/*.csv (S3)."""
    silence: Duration = ""
    """Raise an alarm if the trigger receives no event for this long."""
    enabled: bool = True
    """Whether the trigger accepts events."""
    description: Description = ""

    _check_references = field_validator("job", "connection")(check_reference)

    @field_validator("debounce", "within", "throttle", "settle")
    @classmethod
    def _is_short(cls, text: str) -> str:
        if text and not 0 < parse_duration(text) <= limits.TRIGGER_WAIT.maximum:
            raise ValueError("must be greater than zero and 24h at most")
        return text

    @field_validator("silence")
    @classmethod
    def _is_time(cls, text: str) -> str:
        if text and not parse_duration(text):
            raise ValueError("must be greater than zero")
        return text

    @field_validator("between")
    @classmethod
    def _is_span(cls, text: str) -> str:
        return text if not text or span_of(text) else ""

    @model_validator(mode="after")
    def _is_sequence(self) -> Self:
        if self.without and not self.sequence:
            raise ValueError(
                "'without' lists events that cancel a sequence, so it needs 'sequence'"
            )
        if self.sequence and not self.within:
            raise ValueError(
                "a sequence needs within, the time in which all of its events must arrive"
            )
        if self.sequence and (self.debounce or self.batch or self.throttle):
            raise ValueError("a sequence cannot be combined with debounce, batch or throttle")
        return self

    @model_validator(mode="after")
    def _check_batching(self) -> Self:
        if self.batch and not (self.debounce or self.within):
            raise ValueError("a batch needs within; otherwise its last events would wait forever")
        if self.key and not (self.debounce or self.within or self.throttle):
            raise ValueError(
                "a key needs debounce, within or throttle; otherwise no events are batched"
            )
        return self

    @field_validator("files")
    @classmethod
    def _is_path(cls, text: str) -> str:
        if "\0" in text:
            raise ValueError("contains a NUL character, which no path can contain")
        if text and (not text.startswith("/") or "**" in text or ".." in text.split("/")):
            raise ValueError("must be an absolute path without .. or **, such as /data/in/*.csv")
        return text

    @property
    def has_own_source(self) -> bool:
        """Whether the trigger reads only from its own webhook, files or connection."""
        return bool(self.webhook or self.files or self.connection)

    @model_validator(mode="after")
    def _has_one_source(self) -> Self:
        if sum(map(bool, (self.webhook, self.files, self.connection))) > 1:
            raise ValueError("a trigger can have only one of webhook, files and connection")
        if bool(self.connection) != bool(self.topic):
            raise ValueError("connection and topic must be set together")
        if self.settle and not self.files:
            raise ValueError("settle applies only to a trigger with files")
        return self

    @model_validator(mode="after")
    def _is_signed(self) -> Self:
        if bool(self.webhook) != bool(self.secret.get_secret_value()):
            raise ValueError("webhook and secret must be set together")
        return self

    def intake(self, trigger: str) -> Intake:
        """Return the trigger's batching settings, leaving the job and `from_us` unset."""
        debounce_us, within_us, throttle_us = (
            parse_duration(text) if text else 0
            for text in (self.debounce, self.within, self.throttle)
        )
        return Intake(
            trigger=trigger,
            job_id="",
            debounce_us=debounce_us,
            within_us=within_us,
            most=self.batch,
            throttle_us=throttle_us,
            steps=len(self.sequence),
            waits=bool(self.without),
        )

    def next_window_start(self, now: Instant) -> Instant:
        """Return when the trigger's `between` window next opens; 0 if it is open now."""
        if not self.between:
            return 0
        zone, span = find_zone(self.timezone), span_of(self.between)
        day, wall = divmod(wall_at(zone, now), DAY_US)
        minute = wall // MINUTE_US
        if is_within(minute, span):
            return 0
        return first_instant_showing(
            zone, (day + (minute >= span[0])) * DAY_US + span[0] * MINUTE_US
        )

    def reads(self, namespace: str) -> tuple[str, ...]:
        """Return the trigger's own namespace if it receives the cluster's own events."""
        return (
            (namespace,)
            if any(event_type.startswith(CLUSTER_EVENT_PREFIX) for event_type in self.event_types)
            else ()
        )

    def starts(self, namespace: str) -> tuple[str, ...]:
        """Return the namespace of the job that the trigger starts."""
        return (self.job_in(namespace).partition("/")[0],)

    def job_in(self, namespace: str) -> str:
        """Return the trigger's job as `namespace/name`, defaulting to the given namespace."""
        return self.job if "/" in self.job else f"{namespace}/{self.job}"


def job_of_trigger(trigger: Resource) -> str:
    """Return the job that a stored trigger starts, as `namespace/name`."""
    name = str(trigger.body["job"])
    return name if "/" in name else f"{trigger.namespace}/{name}"
