"""AWS: sends a message to a queue, topic, event bus, stream or function, given its ARN."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from typing import Annotated, ClassVar, Final, NamedTuple, Self

from pydantic import AfterValidator, Field, model_validator

from engine.core import limits
from engine.model.credentials.references import REFERENCE
from engine.model.jobs.cloudevent import MODE, STRUCTURED
from engine.model.targets import protocol
from engine.model.targets.server import WEB, Message
from engine.model.validation.checked import Duration

_GROUP: Final = "MessageGroupId"
_EVENT: Final = ("Source", "DetailType")


class Service(NamedTuple):
    """What an AWS service accepts in addition to the message body.

    `resource` is the pattern for the last part of its ARNs. `needs` lists its required parameters
    and `supported` all that it supports. `has_attributes` is set if it can carry headers,
    `wants_json` if the message must be JSON, and `wants_object` if it must be a JSON object.
    """

    resource: str
    needs: tuple[str, ...] = ()
    supported: tuple[str, ...] = ()
    has_attributes: bool = False
    wants_json: bool = False
    wants_object: bool = False


SERVICES: Final[Mapping[str, Service]] = {
    "sqs": Service(r"[\w-]+(?:\.fifo)?", supported=(_GROUP,), has_attributes=True),
    "sns": Service(r"[\w-]+(?:\.fifo)?", supported=(_GROUP,), has_attributes=True),
    "events": Service(r"event-bus/[\w./-]+", needs=_EVENT, supported=_EVENT, wants_object=True),
    "kinesis": Service(r"stream/[\w.-]+", needs=("PartitionKey",), supported=("PartitionKey",)),
    "firehose": Service(r"deliverystream/[\w.-]+"),
    "lambda": Service(r"function:[\w-]+(?::[\w$-]+)?", wants_json=True),
    "states": Service(r"stateMachine:[\w-]+(?::[\w-]+)?", wants_json=True),
}
"""The supported AWS services, by their name in ARNs."""
_ARN: Final = re.compile(r"arn:aws[a-z-]*:([a-z0-9-]*):([a-z0-9-]*):(\d{12}|):(.+)")
_NAME_PREFIX: Final = "eventbridge."
_NEEDS_PREFIX: Final = re.compile(rf"(?:{re.escape(_NAME_PREFIX)})*[_.-]")


def stored_name(name: str) -> str:
    """Return the job or namespace name for the name of a schedule or schedule group.

    AWS allows names that start with punctuation, but Chronos does not, so those get a prefix.

    >>> stored_name("daily"), stored_name("_daily"), aws_name(stored_name("eventbridge._daily"))
    ('daily', 'eventbridge._daily', 'eventbridge._daily')
    """
    return _NAME_PREFIX + name if _NEEDS_PREFIX.match(name) else name


def aws_name(name: str) -> str:
    """Return the name by which AWS clients know a job or namespace; see `stored_name`."""
    return name.removeprefix(_NAME_PREFIX) if _NEEDS_PREFIX.match(name) else name


class Arn(NamedTuple):
    """A parsed Amazon Resource Name (ARN)."""

    service: str
    region: str
    account: str
    resource: str

    @property
    def name(self) -> str:
        """The resource's name within its service, such as `orders` for `stream/orders`."""
        return self.resource.partition("/")[2] or self.resource

    def schedule(self, namespace: str, job: str) -> str:
        """Return the schedule ARN by which AWS clients know a job that sends to this resource."""
        path = f"{aws_name(namespace)}/{aws_name(job)}"
        return f"arn:aws:scheduler:{self.region}:{self.account}:schedule/{path}"


def arn_of(text: str) -> Arn:
    """Parse the ARN of an AWS resource that can receive messages.

    >>> arn_of("arn:aws:sqs:eu-west-1:123456789012:orders")
    Arn(service='sqs', region='eu-west-1', account='123456789012', resource='orders')

    Raises:
        ValueError: the text is not an ARN, or the resource cannot receive messages.
    """
    match = _ARN.fullmatch(text)
    if match is None:
        raise ValueError("is not an ARN, such as arn:aws:sqs:eu-west-1:123456789012:orders")
    arn = Arn(*match.groups())
    service = SERVICES.get(arn.service)
    if service is None:
        raise ValueError(
            f"belongs to {arn.service or 'no service'}; the supported services are "
            f"{', '.join(SERVICES)}"
        )
    if not (arn.region and arn.account and re.fullmatch(service.resource, arn.resource)):
        raise ValueError(f"does not name a resource of {arn.service} that accepts messages")
    return arn


def _is_arn(text: str) -> str:
    arn_of(text)
    return text


@protocol("aws")
class Aws(Message):
    """Options for sending a message to an AWS resource."""

    METHOD: ClassVar[str] = "SEND"
    PORTS: ClassVar[Mapping[str, int]] = WEB

    arn: Annotated[str, AfterValidator(_is_arn), Field(max_length=1_600)]
    """The ARN of a queue (SQS), topic (SNS), event bus, stream (Kinesis, Firehose), function
    (Lambda) or state machine (Step Functions)."""
    body: Annotated[str, Field(max_length=limits.PAYLOAD.maximum)] = ""
    """The message body. The placeholders <aws.scheduler.scheduled-time>, .execution-id,
    .attempt-number and .schedule-arn are replaced with the run's values. If empty, an event that
    names the job is sent."""
    parameters: dict[str, str] = Field(default_factory=dict)
    """Service parameters: MessageGroupId for a queue or topic, Source and DetailType for an event
    bus, PartitionKey for a stream."""
    max_age: Duration = ""
    """Stop retrying a run this long after its first attempt."""
    role: Annotated[str, Field(max_length=1_600)] = ""
    """The IAM role that EventBridge Scheduler clients specify. It is only stored for them; the
    connection provides the credentials."""

    @model_validator(mode="after")
    def _check_service_options(self) -> Self:
        name = arn_of(self.arn).service
        service = SERVICES[name]
        if missing := [
            parameter for parameter in service.needs if not self.parameters.get(parameter)
        ]:
            raise ValueError(f"has no {' and no '.join(missing)}, which {name} needs")
        if unknown := [
            parameter for parameter in self.parameters if parameter not in service.supported
        ]:
            raise ValueError(f"has {unknown[0][:60]!r}, which {name} does not support")
        is_binary = self.cloudevent and self.cloudevent.get(MODE) != STRUCTURED
        if (self.headers or is_binary) and not service.has_attributes:
            raise ValueError(
                f"has headers, which {name} cannot carry; CloudEvents must use structured mode"
            )
        if service.wants_object and self.body and not _is_json(self.body, dict):
            raise ValueError(f"has a body that is not a JSON object, which {name} needs")
        if service.wants_json and self.body and not _is_json(self.body, object):
            raise ValueError(f"has a body that is not JSON, which {name} needs")
        return self

    @property
    def place(self) -> str:
        """The AWS service and resource that receive the message."""
        arn = arn_of(self.arn)
        return f"{arn.service}/{arn.name}"


def _is_json(body: str, kind: type) -> bool:
    try:
        return isinstance(json.loads(REFERENCE.sub("0", body)), kind)
    except ValueError, RecursionError:
        return False
