"""AWS Lambda: invokes a function, and optionally waits for its result."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, ClassVar, Self

from pydantic import Field, model_validator

from engine.core import limits
from engine.model.jobs.cloudevent import MODE, STRUCTURED
from engine.model.targets import protocol
from engine.model.targets.server import WEB, JsonBody, Message


@protocol("lambda")
class Lambda(Message):
    """Options for invoking an AWS Lambda function."""

    METHOD: ClassVar[str] = "INVOKE"
    PORTS: ClassVar[Mapping[str, int]] = WEB

    function: Annotated[str, Field(pattern=r"^[A-Za-z0-9_.:$-]+$", max_length=256)]
    """The function's name or ARN, optionally with a version or alias: nightly:prod."""
    wait: bool = True
    """Whether to wait for the function's response, up to the job's timeout. Otherwise the run
    succeeds once AWS accepts the event, and AWS retries failed calls."""
    body: JsonBody = ""
    """The event to pass to the function, as JSON. Defaults to an empty event."""
    headers: Annotated[dict[str, str], Field(max_length=limits.MESSAGE_HEADERS.maximum)] = Field(
        default_factory=dict
    )
    """Values passed as client_context.custom, along with the run's identifiers. Requires wait."""

    @model_validator(mode="after")
    def _check_async_options(self) -> Self:
        if self.wait:
            return self
        if self.headers:
            raise ValueError(
                "the Lambda call has headers, which an asynchronous invocation cannot carry; "
                "write wait: true"
            )
        if self.cloudevent and self.cloudevent.get(MODE) != STRUCTURED:
            reason = (
                "the Lambda call has a cloudevent, which an asynchronous invocation can "
                "carry only in structured mode"
            )
            raise ValueError(f"{reason}; use that mode, or write wait: true")
        return self

    @property
    def place(self) -> str:
        """The function's name or ARN."""
        return self.function
