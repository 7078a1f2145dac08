"""The envelope around every API response, and the base classes of the API's models.

A handler that returns `Reply[Model]` is checked against the model by mypy, and is documented with
it in `/openapi.json`. Response models are typed dictionaries, so they cost nothing at run time.
`chronosctl` imports some models, so this module must not import the web framework.
"""

from __future__ import annotations

from collections.abc import Callable
from types import new_class
from typing import (
    Annotated,
    Any,
    Final,
    Literal,
    NotRequired,
    TypedDict,
)

from pydantic import BaseModel, ConfigDict, Field, with_config

from engine.core.field_docstrings import describe_fields, field_docstrings

REQUEST_MODELS: Final[dict[str, type]] = {}
"""Request body models registered by `json_body`, which the OpenAPI generator must include."""
PATCH: Final = "Patch"
"""Suffix of the OpenAPI schema name for a merge patch of a document."""


class ApiModel(BaseModel):
    """Base class of request bodies, and of the models that are generated from resource kinds."""

    model_config = ConfigDict(extra="allow", defer_build=True, json_schema_extra=describe_fields)


def _describe_response_fields(schema: dict[str, Any], model: type) -> None:
    """Add the docstrings of a response model's fields to its JSON Schema."""
    docstrings = field_docstrings(model)
    for name, field in schema["properties"].items():
        if docstrings.get(name):
            field.setdefault("description", docstrings[name])


@with_config(ConfigDict(extra="allow", json_schema_extra=_describe_response_fields))
class ResponseModel(TypedDict):
    """Base class of the data in responses. Later versions of Chronos may add fields.

    A docstring below a field becomes its description in the OpenAPI document.
    """


def with_fields_of[R](model: Any) -> Callable[[R], R]:
    """Return a decorator that gives a response the fields of a `DocumentModel`, before its own."""
    docstrings, fields = field_docstrings(model), {}
    for name, field in model.model_fields.items():
        key = field.alias or name
        described = Field(
            field.get_default(call_default_factory=True) if model.shows_default(name) else ...,
            description=docstrings.get(name) or field.description,
            json_schema_extra=field.json_schema_extra,
        )
        kind = Annotated[field.annotation, *field.metadata, described]  # type: ignore[name-defined]
        fields[key] = kind if key in model.REQUIRED else NotRequired[kind]
    base = TypedDict(f"{model.__name__}Fields", fields)  # type: ignore[misc]  # made at run time

    def extend(response: Any) -> Any:
        names = {"__doc__": response.__doc__, "__module__": response.__module__}
        return new_class(
            response.__name__, (base, response), exec_body=lambda body: body.update(names)
        )

    return extend


class JobIdentity(ResponseModel):
    """The first fields of a response about one job."""

    job_id: str
    job_name: str
    namespace: str


class Detail(ResponseModel):
    """One validation error: the field, what is wrong with it, and how to fix it."""

    field: str
    reason: str
    hint: str


class Violation(ResponseModel):
    """A policy rule that a job or resource violates."""

    policy_id: str
    policy_name: str
    rule_name: str
    message: str
    severity: Literal["error", "warning", "info"]
    field: str
    actual_value: Any


class Error(ResponseModel):
    """The reason why a request was refused.

    `violations` is only set if the code is POLICY_VIOLATION.
    """

    code: str
    message: str
    details: list[Detail]
    violations: NotRequired[Annotated[list[Violation], Field(default=[])]]
    manual: NotRequired[str]
    """The section of the manual that helps, as `PAGE#ANCHOR`, if any."""


class Envelope[D](ApiModel):
    """The envelope around every successful API response."""

    success: Literal[True]
    data: D
    error: None


class Failure(ResponseModel):
    """The envelope around every API error response."""

    success: Literal[False]
    data: None
    error: Error


STATUS_DESCRIPTIONS: Final = {
    400: "The request is invalid. `details` lists each field that has an error.",
    401: "The request needs a valid API key or token.",
    403: "The caller does not have permission for this request.",
    404: "The requested object does not exist.",
    409: "The request conflicts with the object's current state.",
    413: "The request exceeds the size limit.",
    415: "The content type of the request body is not supported.",
    422: "The `Idempotency-Key` was already used for a different request.",
    429: "Too many requests (retry after `Retry-After`), or a quota is exceeded.",
    503: "The cluster has no known leader. Retry after `Retry-After`.",
}


def errors(*statuses: int) -> dict[int | str, dict[str, Any]]:
    """Return the OpenAPI `responses` for a route's specific errors.

    Errors that any route can return are added when the OpenAPI document is generated.
    """
    return {code: {"model": Failure, "description": STATUS_DESCRIPTIONS[code]} for code in statuses}


def documents(
    status: int, model: Any, *failures: int, dry_run: Any = None
) -> dict[int | str, dict[str, Any]]:
    """Return the OpenAPI `responses` of a route that its return annotation does not describe.

    `dry_run` is the model of the 200 response to a dry run.
    """
    responses: dict[int | str, dict[str, Any]] = {status: {"model": model, "description": "Done."}}
    if dry_run is not None:
        responses[200] = {
            "model": dry_run,
            "description": "Dry run: the changes that the request would make.",
        }
    return responses | errors(*failures)


def patch_body(model: type) -> dict[str, Any]:
    """Return the `openapi_extra` of a route whose body is a merge patch of a model."""
    schema = {"$ref": f"#/components/schemas/{model.__name__}{PATCH}"}
    content = {"application/merge-patch+json": {"schema": schema}}
    return {"requestBody": {"required": True, "content": content}}


def optional_body(model: type) -> dict[str, Any]:
    """Return the `openapi_extra` of a route whose JSON body is optional."""
    extra = json_body(model)
    extra["requestBody"]["required"] = False
    return extra


def json_body(model: type) -> dict[str, Any]:
    """Return the `openapi_extra` of a route that parses its own JSON body."""
    REQUEST_MODELS[model.__name__] = model
    schema = {"$ref": f"#/components/schemas/{model.__name__}"}
    return {"requestBody": {"required": True, "content": {"application/json": {"schema": schema}}}}
