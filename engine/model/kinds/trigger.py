"""Triggers: jobs that start when something happens."""

from __future__ import annotations

from typing import Annotated, Final, Literal, Self

from pydantic import (
    Field,
    SecretStr,
    ValidationInfo,
    field_validator,
    model_validator,
)

from engine.core.clock import MINUTE_US
from engine.core.durations import parse_duration
from engine.core.ids import Instant
from engine.model.checked import Duration, Expression, TimeZone, names
from engine.model.connected import Connected
from engine.model.event import OWN
from engine.model.event_batch import EVENTS_MAX, Intake
from engine.model.expression import LENGTH_MAX
from engine.model.hooks import SenderName
from engine.model.kinds import NAME, Spec, kind
from engine.model.kinds.rule import is_within, span_of
from engine.timing.local_days import DAY_US, landing, wall_at
from engine.timing.zones import find_zone

WAIT_US_MAX: Final = DAY_US
TYPES_MAX: Final = 100
KEY_MAX: Final = 200
STEPS_MAX: Final = 10


@kind("trigger", plural="triggers")
class TriggerSpec(Connected, Spec):
    """Starts a job when something happens: by each event that fits, or by several together."""

    job: Annotated[
        str,
        Field(
            min_length=1,
            description="Whose runs it starts. Its request may have `${{ event.data.id }}`.",
            json_schema_extra=names("job"),
        ),
    ]
    event_types: Annotated[
        tuple[Annotated[str, Field(min_length=1, max_length=200)], ...],
        Field(
            max_length=TYPES_MAX,
            description="Events of these types, such as com.example.order.*; without any, of all.",
        ),
    ] = ()
    filter: Annotated[
        Expression,
        Field(
            max_length=LENGTH_MAX,
            description="Which of them, in CEL: event.data.total > 100 && event.source == '/shop'.",
        ),
    ] = ""
    key: Annotated[
        Expression,
        Field(
            max_length=LENGTH_MAX,
            description="Only events for which this is equal are gathered together, such as "
            "event.data.customer.",
        ),
    ] = ""
    debounce: Annotated[
        Duration, Field(description="Start once none came for so long, with all that came.")
    ] = ""
    batch: Annotated[
        int, Field(ge=0, le=EVENTS_MAX, description="Start as soon as there are so many.")
    ] = 0
    within: Annotated[
        Duration, Field(description="Start so long after the first at the latest, however many.")
    ] = ""
    throttle: Annotated[
        Duration,
        Field(description="So long between two runs; what comes meanwhile starts the next."),
    ] = ""
    sequence: Annotated[
        tuple[Annotated[Expression, Field(min_length=1, max_length=LENGTH_MAX)], ...],
        Field(
            max_length=STEPS_MAX,
            description="Start once such events came one after the other, within that time: "
            "event.type == 'a', event.type == 'b'.",
        ),
    ] = ()
    without: Annotated[
        Expression,
        Field(
            max_length=LENGTH_MAX,
            description="Such an event calls the sequence off; so it starts when `within` is over.",
        ),
    ] = ""
    between: Annotated[
        str,
        Field(description="Only at that time of day, such as 02:00-03:00; else it waits for it."),
    ] = ""
    timezone: TimeZone = "UTC"
    webhook: Annotated[
        Literal[""] | SenderName,
        Field(
            description="Who calls this trigger's own address, /hooks/NAMESPACE/NAME; token: "
            "whoever shows the secret as a bearer token. Then it takes no other events."
        ),
    ] = ""
    secret: Annotated[
        SecretStr, Field(description="By which the webhook is signed; as its sender has it.")
    ] = SecretStr("")
    files: Annotated[
        str,
        Field(
            max_length=1_000,
            description="Files that appear, such as /data/in/*.csv, in a folder that the nodes' "
            "settings name. Then it takes no other events.",
        ),
    ] = ""
    settle: Annotated[
        Duration,
        Field(
            description="How long a file must stay unchanged before it counts as complete, such as "
            "30s. The default is about a second."
        ),
    ] = ""
    connection: Annotated[
        str,
        Field(
            description="The server whose messages it reads: Kafka, NATS, RabbitMQ, Redis, MQTT or "
            "S3. Then it takes no other events.",
            json_schema_extra=names("connection"),
        ),
    ] = ""
    topic: Annotated[
        str,
        Field(
            max_length=500,
            pattern=r"^[^\x00-\x1f\x7f]*$",
            description="What is read there: a topic (Kafka, MQTT), a subject (NATS), a queue "
            "(RabbitMQ), a stream (Redis), or objects, such as bucket/in/*.csv (S3).",
        ),
    ] = ""
    silence: Annotated[
        Duration, Field(description="Raise an alarm once no event came for so long.")
    ] = ""
    enabled: bool = True
    description: Annotated[str, Field(max_length=2_000)] = ""

    @field_validator("job", "connection")
    @classmethod
    def _is_name(cls, text: str, about: ValidationInfo) -> str:
        if text and not all(NAME.fullmatch(part) for part in text.split("/", 1)):
            reason = f"{text[:40]!r} is no name of a {about.field_name}"
            raise ValueError(f"{reason}; write NAME, or NAMESPACE/NAME")
        return text

    @field_validator("debounce", "within", "throttle", "settle")
    @classmethod
    def _is_short(cls, text: str) -> str:
        if text and not 0 < parse_duration(text) <= WAIT_US_MAX:
            raise ValueError("is more than nothing, and 24h at most")
        return text

    @field_validator("silence")
    @classmethod
    def _is_time(cls, text: str) -> str:
        if text and not parse_duration(text):
            raise ValueError("is more than nothing")
        return text

    @field_validator("between")
    @classmethod
    def _is_span(cls, text: str) -> str:
        return text if not text or span_of(text) else ""

    @model_validator(mode="after")
    def _is_sequence(self) -> Self:
        if self.without and not self.sequence:
            raise ValueError("without calls a sequence off, and there is none")
        if self.sequence and not self.within:
            raise ValueError("a sequence needs within: the time in which all must come")
        if self.sequence and (self.debounce or self.batch or self.throttle):
            raise ValueError("a sequence goes with key and within, and gathers nothing else")
        return self

    @model_validator(mode="after")
    def _ends(self) -> Self:
        if self.batch and not (self.debounce or self.within):
            raise ValueError("a batch needs within: else its last events would wait for ever")
        if self.key and not (self.debounce or self.within or self.throttle):
            raise ValueError("a key needs debounce, within or throttle: else nothing is gathered")
        return self

    @field_validator("files")
    @classmethod
    def _is_path(cls, text: str) -> str:
        if "\0" in text:
            raise ValueError("contains a NUL character, which no path can contain")
        if text and (not text.startswith("/") or "**" in text or ".." in text.split("/")):
            raise ValueError("is a whole path without .. and **, such as /data/in/*.csv")
        return text

    @property
    def has_own_source(self) -> bool:
        """Whether it takes only what comes to itself."""
        return bool(self.webhook or self.files or self.connection)

    @model_validator(mode="after")
    def _has_one_source(self) -> Self:
        if sum(map(bool, (self.webhook, self.files, self.connection))) > 1:
            raise ValueError("webhook, files and connection are for a trigger each")
        if bool(self.connection) != bool(self.topic):
            raise ValueError("connection and topic belong together")
        if self.settle and not self.files:
            raise ValueError("settle applies only to a trigger with files")
        return self

    @model_validator(mode="after")
    def _is_signed(self) -> Self:
        if bool(self.webhook) != bool(self.secret.get_secret_value()):
            raise ValueError("webhook and secret belong together")
        return self

    def intake(self, trigger: str) -> Intake:
        """How it gathers events, but for the job and `from_us`."""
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

    def opens(self, now: Instant) -> Instant:
        """When the time of day is next at which it starts jobs; 0 while it is."""
        if not self.between:
            return 0
        zone, span = find_zone(self.timezone), span_of(self.between)
        day, wall = divmod(wall_at(zone, now), DAY_US)
        minute = wall // MINUTE_US
        if is_within(minute, span):
            return 0
        return landing(zone, (day + (minute >= span[0])) * DAY_US + span[0] * MINUTE_US)

    def reads(self, namespace: str) -> tuple[str, ...]:
        """That of which it hears how runs end."""
        return (namespace,) if any(one.startswith(OWN) for one in self.event_types) else ()

    def starts(self, namespace: str) -> tuple[str, ...]:
        """The namespace of its job."""
        return (self.job_in(namespace).partition("/")[0],)

    def job_in(self, namespace: str) -> str:
        """The job as `namespace/name`, as somebody in a namespace names it."""
        return self.job if "/" in self.job else f"{namespace}/{self.job}"
