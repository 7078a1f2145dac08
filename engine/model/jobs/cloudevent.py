"""Job settings for sending each run as a CloudEvent (version 1.0).

A job sets the specification's attributes and extensions as they appear in an event, plus the
`mode`. The dispatcher fills in the remaining attributes from the run.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Annotated, Final, NamedTuple

from pydantic import AfterValidator, Field

from engine.core import limits

MODE: Final = "mode"
BINARY, STRUCTURED = "binary", "structured"
RESERVED_ATTRIBUTES: Final = {
    "specversion": "is 1.0",
    "id": "is the run's id",
    "time": "is the fire time",
    "datacontenttype": "is the Content-Type header",
    "data": "is the body",
}
"""CloudEvent attributes that a job may not set, each with the source of its value."""
_NAME: Final = re.compile("[a-z0-9]{1,20}")
_URI: Final = re.compile(r"[A-Za-z0-9._~:/?#\[\]@!$&'()*+,;=%-]+")
_ABSOLUTE: Final = re.compile(rf"[A-Za-z][A-Za-z0-9+.-]*:{_URI.pattern}")
_ATTRIBUTE_FORMATS: Final = {
    "source": (_URI, "is not a URI reference, such as /backups or https://example.org/backups"),
    "dataschema": (_ABSOLUTE, "is not a URI, such as https://example.org/schema.json"),
}


class Binding(NamedTuple):
    """A CloudEvents protocol binding: how one protocol carries an event's attributes.

    `content_type` is the name of the header with the body's media type, and `data_type` is the one
    used in binary mode. A protocol with its own field for that removes it from the headers.
    """

    prefix: str
    content_type: str = "content-type"
    data_type: str = "content-type"
    is_encoded: bool = False
    """Whether attribute values that are not plain ASCII are percent-encoded."""


HTTP: Final = Binding("ce-", "Content-Type", "Content-Type", is_encoded=True)
NATS: Final = Binding("ce-", "Content-Type", "ce-datacontenttype", is_encoded=True)
KAFKA: Final = Binding("ce_")
AMQP: Final = Binding("cloudEvents_")
MQTT: Final = Binding("")
BINDINGS: Final = {"http": HTTP, "kafka": KAFKA, "mqtt": MQTT, "nats": NATS, "rabbitmq": AMQP}
"""The standard CloudEvents bindings by protocol. Other protocols use the Kafka binding."""


def validate_event_attributes(written: Mapping[str, str]) -> dict[str, str]:
    """Validate a job's CloudEvent attributes and return them unchanged.

    >>> validate_event_attributes({"type": "com.example.backup", "team": "data"})
    {'type': 'com.example.backup', 'team': 'data'}

    Raises:
        ValueError: an attribute is invalid; the message names it.
    """
    if len(written) > limits.CLOUDEVENT_ATTRIBUTES.maximum:
        raise ValueError(f"has more than {limits.CLOUDEVENT_ATTRIBUTES.amount}")
    for name, value in written.items():
        if name in RESERVED_ATTRIBUTES:
            raise ValueError(f"sets {name}, which {RESERVED_ATTRIBUTES[name]}; leave it out")
        if not _NAME.fullmatch(name):
            reason = "attribute names must be 1 to 20 lower-case letters and digits"
            raise ValueError(f"has {name[:40]!r}; {reason}")
        if name == MODE and value not in (BINARY, STRUCTURED):
            raise ValueError(f"has the mode {value[:40]!r}; use {BINARY} or {STRUCTURED}")
        if not value or not value.isprintable():
            raise ValueError(f"has a {name} that is empty or contains a control character")
        if "${" in value:
            raise ValueError(f"has a {name} that names a secret; anyone can read attributes")
        shape, reason = _ATTRIBUTE_FORMATS.get(name, (None, ""))
        if shape and not shape.fullmatch(value):
            raise ValueError(f"has a {name} that {reason}")
    return dict(written)


CLOUD_EVENT_DESCRIPTION: Final = (
    "Sends each run as a CloudEvent. Set type, source, subject, dataschema, extensions, "
    "or mode (binary or structured). Setting any of them turns this on."
)
CloudEvent = Annotated[
    dict[str, str],
    Field(description=CLOUD_EVENT_DESCRIPTION),
    AfterValidator(validate_event_attributes),
]
