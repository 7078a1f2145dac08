"""HTTP job API: submits a job to a service such as Ray or Databricks, and waits for its result."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from typing import Annotated, ClassVar, Final, Self

from pydantic import AfterValidator, BeforeValidator, Field, field_validator, model_validator

from engine.core import limits
from engine.model.credentials.redaction import is_secret_reference
from engine.model.credentials.references import body_escaper, resolve_references
from engine.model.jobs.webhook_options import connection_path_problem
from engine.model.targets import protocol
from engine.model.targets.server import WEB, Server, checked_headers

HTTP_JOB: Final = "http_job"
SUBMISSION_ID: Final = "{submission_id}"
"""The placeholder for the name that Chronos gives to an attempt's work."""
REMOTE_ID: Final = "{remote_id}"
"""The placeholder for the ID under which the server knows that work."""

_REQUEST_LINE: Final = re.compile(r"(?:GET|POST|PUT|PATCH|DELETE) (/[!-\"$-~]*)")
_PLACEHOLDER: Final = re.compile(r"\{[^{}]*\}")
_HEADER_NAME: Final = re.compile(r"[!#$%&'*+.^_`|~0-9A-Za-z-]+")
_AUTOMATIC_HEADER: Final = re.compile(
    r"host|content-length|transfer-encoding|traceparent|x-chronos-.*", re.IGNORECASE
)


def _check_request_line(line: str) -> str:
    if not line:
        return line
    if "${" in line:
        raise ValueError("a path cannot have expressions or secrets; use body, headers or token")
    if (match := _REQUEST_LINE.fullmatch(line)) is None:
        raise ValueError(
            "must be a method and a path on the job's server, such as GET /jobs/{remote_id}"
        )
    if problem := connection_path_problem(match[1]):
        raise ValueError(problem)
    return line


RequestLine = Annotated[str, Field(max_length=2_000), AfterValidator(_check_request_line)]
FieldPath = Annotated[str, Field(pattern=r"^([\w@$-]+(\.[\w@$-]+)*)?$", max_length=200)]
"""The location of a value in a JSON response, such as `status.state` or `runs.0.id`."""
States = Annotated[
    tuple[Annotated[str, Field(min_length=1, max_length=100, coerce_numbers_to_str=True)], ...],
    Field(min_length=1, max_length=limits.LIST_ITEMS.maximum),
]


def _as_json(body: object) -> object:
    """Accept a body that is written as a mapping, as it is in a template."""
    return json.dumps(body, ensure_ascii=False, default=str) if isinstance(body, dict) else body


@protocol(HTTP_JOB)
class HttpJob(Server):
    """Options for submitting a job to an HTTP API, and for following it until it has ended."""

    METHOD: ClassVar[str] = "SUBMIT"
    PORTS: ClassVar[Mapping[str, int]] = WEB

    submit: Annotated[RequestLine, Field(min_length=1)]
    """The method and path that start the remote job, such as POST /jobs."""
    body: Annotated[str, Field(max_length=limits.PAYLOAD.maximum), BeforeValidator(_as_json)] = ""
    """The body of that request. The body, the path or a header must pass {submission_id} as the
    remote job's ID or as an idempotency key."""
    id_field: FieldPath = ""
    """The field of the response that has the remote job's ID. If empty, the ID is the submission
    ID."""
    status: Annotated[RequestLine, Field(min_length=1)]
    """The method and path that return the remote job's state, such as GET /jobs/{remote_id}."""
    state_field: Annotated[FieldPath, Field(min_length=1)]
    """The field of the status response that has the state, such as status.state."""
    ended: States
    """The states in which the remote job has ended. In any other, it is still running."""
    result_field: FieldPath = ""
    """The field of the status response that has the result, if that is not the state."""
    succeeded: States
    """The results that mean success. Any other result is a failure."""
    message_field: FieldPath = ""
    """The field of the status response that explains a failure."""
    log: RequestLine = ""
    """The method and path that return the remote job's whole log so far."""
    log_field: FieldPath = ""
    """The field of that response that has the log. If empty, the response is the log."""
    cancel: Annotated[RequestLine, Field(min_length=1)]
    """The method and path that stop the remote job."""
    cancel_body: Annotated[str, Field(max_length=limits.PAYLOAD.maximum)] = ""
    """The JSON body of that request. The value "{remote_id}" becomes a number if the ID is one."""
    token: Annotated[str, Field(max_length=2_000)] = ""
    """A bearer token, as ${secret:NAME}. It replaces the credentials of the connection."""
    headers: Annotated[dict[str, str], Field(max_length=limits.MESSAGE_HEADERS.maximum)] = Field(
        default_factory=dict
    )
    """The headers of all requests, in addition to those that identify the run."""

    @field_validator("url")
    @classmethod
    def _is_only_a_server(cls, url: str) -> str:
        if "?" in url or "#" in url:  # as in an address that was copied from a browser
            raise ValueError("cannot have a query or a fragment; remove all from the ? or # on")
        return url

    @field_validator("token")
    @classmethod
    def _is_reference(cls, token: str) -> str:
        if token and not is_secret_reference(token):
            raise ValueError(
                "holds a secret in plain text; store it separately, and write ${secret:NAME}"
            )
        return token

    @field_validator("headers")
    @classmethod
    def _can_be_sent(cls, headers: dict[str, str]) -> dict[str, str]:
        for name in headers:
            if not _HEADER_NAME.fullmatch(name):
                raise ValueError(f"{name[:60]!r} is not a header name; use letters, digits and -")
            if _AUTOMATIC_HEADER.fullmatch(name):
                raise ValueError(f"the header {name} is set automatically; leave it out")
        # An idempotency key is no secret, although its header may be named like one.
        checked_headers({name: text.replace(SUBMISSION_ID, "") for name, text in headers.items()})
        return headers

    @field_validator("cancel_body")
    @classmethod
    def _is_json(cls, body: str) -> str:
        if "${" in body:
            raise ValueError("cannot have expressions or secrets; use headers or token")
        try:
            json.loads(body or "{}")
        except ValueError, RecursionError:
            raise ValueError('is not JSON; write it like {"id": "{remote_id}"}') from None
        return body

    @model_validator(mode="after")
    def _check_placeholders(self) -> Self:
        allowed = {"submit": SUBMISSION_ID, **dict.fromkeys(("status", "log", "cancel"), REMOTE_ID)}
        for name, placeholder in allowed.items():
            if unknown := set(_PLACEHOLDER.findall(getattr(self, name))) - {placeholder}:
                raise ValueError(f"{name} has {min(unknown)}, but can only have {placeholder}")
        if not any(
            SUBMISSION_ID in text for text in (self.submit, self.body, *self.headers.values())
        ):
            raise ValueError(
                f"submit, body or a header must pass {SUBMISSION_ID} as the remote job's ID or as "
                "an idempotency key, or the job could be started twice"
            )
        if SUBMISSION_ID in self.cancel_body:
            raise ValueError(f"cancel_body has {SUBMISSION_ID}, but can only have {REMOTE_ID}")
        if any(REMOTE_ID in value for value in self.headers.values()):
            raise ValueError(f"a header has {REMOTE_ID}, but can only have {SUBMISSION_ID}")
        requests = {
            "status": self.status,
            "log": self.log,
            "cancel or cancel_body": self.cancel + self.cancel_body,
        }
        for name, text in requests.items():
            if text and REMOTE_ID not in text:
                raise ValueError(f"{name} must name the remote job; add {REMOTE_ID}")
        return self

    @model_validator(mode="after")
    def _check_unused_options(self) -> Self:
        if self.log_field and not self.log:
            raise ValueError("log_field needs log, such as GET /jobs/{remote_id}/logs")
        if not self.result_field and (unreachable := set(self.succeeded) - set(self.ended)):
            raise ValueError(
                f"succeeded has {min(unreachable)}, which is not in ended; add it there, or set "
                "result_field"
            )
        if self.token and "authorization" in map(str.lower, self.headers):
            raise ValueError("token and the header Authorization exclude each other; remove one")
        return self

    def filled(self, namespace: str, values: Mapping[str, str]) -> Self:
        """Resolve secret references in the options, escaping those in the body for its format."""
        escape = body_escaper(self.body, self.headers)
        body = resolve_references(self.body, namespace, values, escape)
        return super().filled(namespace, values).model_copy(update={"body": body})

    @property
    def place(self) -> str:
        """The path to which the job is submitted, without its query."""
        return self.submit.partition(" /")[2].partition("?")[0]
