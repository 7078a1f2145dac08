"""API models for the target of a job: an HTTP request, a report or another protocol."""

from __future__ import annotations

from typing import Annotated, Any, Final, Literal, NotRequired, cast

from pydantic import Field, create_model

from app.api.envelope import ApiModel, ResponseModel
from engine.core import limits
from engine.model.jobs.cloudevent import CLOUD_EVENT_DESCRIPTION as CLOUDEVENT
from engine.model.jobs.target_document import TYPES
from engine.model.targets import PROTOCOLS, protocol_summary
from engine.model.validation.checked import reference_schema


class WebhookAuth(ResponseModel):
    """Credentials for a job's HTTP request.

    Secrets are returned as "***". Writing "***" keeps the stored value.
    """

    type: Literal["basic", "bearer", "api_key"]
    """The authentication method."""
    username: NotRequired[Annotated[str, Field(default="")]]
    """The user name, for `basic`."""
    password: NotRequired[Annotated[str, Field(default="")]]
    """The password, for `basic`."""
    token: NotRequired[Annotated[str, Field(default="")]]
    """The token, for `bearer`."""
    api_key: NotRequired[Annotated[str, Field(default="")]]
    """The key, for `api_key`."""
    header: NotRequired[Annotated[str, Field(default="X-API-Key")]]
    """The header in which `api_key` is sent."""


class Acceptance(ResponseModel):
    """Time limits for a target that responded with 202 and continues in the background."""

    timeout: NotRequired[Annotated[str, Field(default="1h")]]
    """The total time that the target may take."""
    silence: NotRequired[Annotated[str, Field(default="0s")]]
    """The longest time between the target's reports. 0s means no limit."""


class Webhook(ResponseModel):
    """The HTTP request that a job sends."""

    url: str
    """The URL to call."""
    method: NotRequired[
        Annotated[Literal["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD"], Field(default="GET")]
    ]
    """The HTTP method."""
    headers: NotRequired[Annotated[dict[str, str], Field(default={})]]
    """The request headers."""
    body: NotRequired[Annotated[str, Field(default="", max_length=limits.PAYLOAD.maximum)]]
    """The request body."""
    auth: NotRequired[WebhookAuth | None]
    """The credentials to send."""
    success_codes: NotRequired[Annotated[list[int | str], Field(default=[])]]
    """Status codes and ranges that count as success, such as "200-204". Defaults to "200-299"."""
    status_url: NotRequired[Annotated[str, Field(default="")]]
    """For the effect_once guarantee, a URL that contains {execution_id}. It must return 2xx if the
    target has seen that run, and 404 or 410 if not.
    """
    cloudevent: NotRequired[Annotated[dict[str, str] | None, Field(description=CLOUDEVENT)]]
    connection: NotRequired[
        Annotated[str, Field(default="", json_schema_extra=reference_schema("connection"))]
    ]
    """Connection that provides the server address and credentials. If set, url is a path on that
    server.
    """
    retry_codes: NotRequired[Annotated[list[int | str], Field(default=[])]]
    """Status codes and ranges that cause a retry. By default, all failures are retried if the job
    sets `retry_policy`, and otherwise only temporary errors.
    """
    follow_redirects: NotRequired[bool | None]
    """Whether to follow HTTP redirects. Null uses the node's setting."""
    signing_keys: NotRequired[Annotated[list[str], Field(default=[])]]
    """Secrets used to sign each request (Standard Webhooks), each as ${secret:NAME}."""
    accepted: NotRequired[Acceptance | None]
    """If set, a 202 response means that the target has not finished yet."""
    whole_response: NotRequired[bool | None]
    """Whether the response must end within the timeout. With false, only its start is read. With
    null, it must end unless it answers a GET, declares no length and exceeds 1 MiB.
    """


class ReportToWrite(ResponseModel):
    """A report that a job generates, covering the period before its fire time."""

    kind: str
    """Type of report, such as weekly. GET /api/v1/reports lists the types."""
    span: NotRequired[Annotated[str, Field(default="7d")]]
    """The period: a duration, or previous-week, -month, -quarter or -year."""
    namespace: NotRequired[Annotated[str, Field(default="")]]
    """Report only on jobs in this namespace."""
    job: NotRequired[Annotated[str, Field(default="")]]
    """Report only on this job, given as namespace/name."""
    tags: NotRequired[Annotated[dict[str, str], Field(default={})]]
    """Report only on jobs that have all of these tags."""
    slo: NotRequired[Annotated[float, Field(default=0.99)]]
    """Target fraction of successful runs."""


_OPTIONS: Final[dict[str, Any]] = {
    name: (options | None, Field(None, description=protocol_summary(name).about))
    for name, options in PROTOCOLS.items()
}


Dispatch = create_model(
    "Dispatch",
    __base__=ApiModel,
    __doc__=(
        "How a job reaches its target. `type` selects a protocol, and the field with that "
        "name holds its options."
    ),
    type=(cast(Any, Literal)[TYPES], Field(description="The protocol.")),
    http=(
        Webhook | None,
        Field(
            None, description="The HTTP request to send. Equivalent to the job's `webhook` field."
        ),
    ),
    report=(ReportToWrite | None, Field(None, description="The report that the job generates.")),
    **_OPTIONS,
)
