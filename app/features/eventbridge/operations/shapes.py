"""Request models of the EventBridge Scheduler API, using the names in AWS's model."""

from __future__ import annotations

import re
from typing import Annotated, Final, Literal, Self

from pydantic import AfterValidator, BaseModel, ConfigDict, Field, model_validator
from pydantic.alias_generators import to_pascal

from engine.model.targets.aws import arn_of, stored_name

Name = Annotated[str, Field(pattern=r"^[0-9a-zA-Z_.-]{1,64}$"), AfterValidator(stored_name)]
"""The name of a schedule or a schedule group, parsed to that of its job or namespace."""
State = Literal["ENABLED", "DISABLED"]
_GROUP: Final = re.compile(r"arn:aws[a-z-]*:scheduler:[a-z0-9-]*:\d*:schedule-group/([\w.-]+)")


class Shape(BaseModel):
    """Base class of EventBridge request models. Unknown fields are rejected, not ignored."""

    model_config = ConfigDict(alias_generator=to_pascal, extra="forbid", frozen=True)


class Idempotent(Shape):
    """A request that takes effect only once per client token."""

    client_token: Annotated[str, Field(max_length=64)] = ""


class FlexibleTimeWindow(Shape):
    """The number of minutes after its scheduled time within which a schedule starts."""

    mode: Literal["OFF", "FLEXIBLE"]
    maximum_window_in_minutes: Annotated[int | None, Field(ge=1, le=1440)] = None

    @model_validator(mode="after")
    def _check_window(self) -> Self:
        if (self.mode == "FLEXIBLE") != (self.maximum_window_in_minutes is not None):
            raise ValueError(
                "MaximumWindowInMinutes must be set if and only if the mode is FLEXIBLE"
            )
        return self


class RetryPolicy(Shape):
    """For how long and how many times the delivery of a message is retried."""

    maximum_event_age_in_seconds: Annotated[int, Field(ge=60, le=86_400)] = 86_400
    maximum_retry_attempts: Annotated[int, Field(ge=0, le=185)] = 185


def _validate_target_arn(arn: str) -> str:
    arn_of(arn)
    return arn


def _validate_queue_arn(arn: str) -> str:
    if arn_of(arn).service != "sqs":
        raise ValueError("is not the ARN of an SQS queue")
    return arn


class DeadLetterConfig(Shape):
    """The SQS queue that receives messages that could not be delivered."""

    arn: Annotated[str, AfterValidator(_validate_queue_arn)] | None = None


class Target(Shape):
    """A schedule's target and the message to send to it."""

    arn: Annotated[str, AfterValidator(_validate_target_arn)]
    role_arn: str
    input: str = ""
    retry_policy: RetryPolicy = RetryPolicy()
    dead_letter_config: DeadLetterConfig = DeadLetterConfig()
    sqs_parameters: dict[str, str] = {}
    event_bridge_parameters: dict[str, str] = {}
    kinesis_parameters: dict[str, str] = {}


class OneSchedule(Idempotent):
    """Request of `GetSchedule` and `DeleteSchedule`."""

    name: Name
    group_name: Name = "default"


class Schedule(OneSchedule):
    """Request of `CreateSchedule` and `UpdateSchedule`."""

    schedule_expression: Annotated[str, Field(max_length=256)]
    schedule_expression_timezone: str = "UTC"
    start_date: float | None = None
    end_date: float | None = None
    description: Annotated[str, Field(max_length=512)] = ""
    state: State = "ENABLED"
    target: Target
    flexible_time_window: FlexibleTimeWindow
    action_after_completion: Literal["NONE", "DELETE"] = "NONE"


class Page(Shape):
    """Name filter and pagination parameters of a list request."""

    name_prefix: str = ""
    next_token: str | None = None
    max_results: Annotated[int, Field(ge=1, le=100)] = 100


class Schedules(Page):
    """Request of `ListSchedules`."""

    group_name: Name | None = None
    state: State | None = None


class OneGroup(Idempotent):
    """Request of `GetScheduleGroup` and `DeleteScheduleGroup`."""

    name: Name


class Tag(Shape):
    """A tag on a schedule group."""

    key: Annotated[str, Field(min_length=1, max_length=128)]
    value: Annotated[str, Field(max_length=256)]


class Group(OneGroup):
    """Request of `CreateScheduleGroup`."""

    tags: tuple[Tag, ...] = ()


def _group_name_from_arn(arn: str) -> str:
    match = _GROUP.fullmatch(arn)
    if match is None:
        raise ValueError("is not the ARN of a schedule group")
    return stored_name(match[1])


GroupArn = Annotated[str, AfterValidator(_group_name_from_arn)]
"""The ARN of a schedule group, parsed to the group's name."""


class Tagged(Shape):
    """Request of `ListTagsForResource`."""

    resource_arn: GroupArn


class Tagging(Tagged):
    """Request of `TagResource`."""

    tags: tuple[Tag, ...]


class Untagging(Tagged):
    """Request of `UntagResource`."""

    tag_keys: tuple[str, ...]
