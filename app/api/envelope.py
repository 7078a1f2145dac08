"""The envelope around every API response, and the base classes of the API's models.

A handler that returns `Reply[Model]` is checked against the model by mypy, and is documented with
it in `/openapi.json`. Response models are typed dictionaries, so they cost nothing at run time.
`chronosctl` imports some models, so this module must not import the web framework.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from typing import (
    Annotated,
    Any,
    Final,
    Generic,
    Literal,
    NotRequired,
    TypeVar,
    get_args,
    get_type_hints,
)

from pydantic import BaseModel, ConfigDict, Field, with_config
from typing_extensions import TypedDict

from engine.core.field_docstrings import describe_fields, field_docstrings

D = TypeVar("D")

REQUEST_MODELS: Final[dict[str, type]] = {}
"""Request body models registered by `json_body`, which the OpenAPI generator must include."""
PATCH: Final = "Patch"
"""Suffix of the OpenAPI schema name for a merge patch of a document."""


class ApiModel(BaseModel):
    """Base class of request bodies, and of the models that are generated from resource kinds."""

    model_config = ConfigDict(extra="allow", defer_build=True, json_schema_extra=describe_fields)


def _describe_response_fields(schema: dict[str, Any], model: type) -> None:
    """Add the docstrings of a response model's fields to its JSON Schema."""
    docstrings = _with_both_names(field_docstrings(model), RENAMED_FIELDS.get(model, {}))
    for name, field in schema["properties"].items():
        if docstrings.get(name):
            field.setdefault("description", docstrings[name])


@with_config(ConfigDict(extra="allow", json_schema_extra=_describe_response_fields))
class ResponseModel(TypedDict):
    """Base class of the data in responses. Later versions of Chronos may add fields.

    A docstring below a field becomes its description in the OpenAPI document.
    """


RENAMED_FIELDS: Final[dict[Any, dict[str, str]]] = {}
"""The models that `renamed` decorates, each with its fields' standard names by former name."""


def renamed(**names: str) -> Callable[[type[D]], type[D]]:
    """Declare that required fields of a response model were renamed, as `former="standard"`.

    The model and its handlers use either name. The public API returns both, and OpenAPI marks the
    former one as deprecated. Clients that may call an older node must read the former one.

    A model that contains or extends a decorated model needs `@renamed()` too. Routes therefore do
    not have to search their models, and other responses are not affected.
    """

    def declare(model: Any) -> Any:
        RENAMED_FIELDS[model] = RENAMED_FIELDS.get(model.__orig_bases__[0], {}) | names
        if names:
            fields = get_type_hints(model, include_extras=True)
            types = get_type_hints(model)
            model.__annotations__ = both = _with_both_names(fields, names)
            model.__annotate__ = lambda _format: both  # subclasses read this since Python 3.14
            model.__required_keys__ |= {*names, *names.values()}
            for former, standard in names.items():
                notice = Field(deprecated=True, description=f"Former name of `{standard}`.")
                field_type = types.get(former) or types[standard]
                both[former] = Annotated[field_type, notice]
        return model

    return declare


def add_field_names(model: Any, data: Any) -> Any:
    """Return the JSON data of a `renamed` model, or a list of it, with both names of each field."""
    if isinstance(data, list):
        return [add_field_names(model, item) for item in data]
    if not isinstance(data, dict):
        return data
    parts = {key: add_field_names(part, data[key]) for key, part in _parts(model) if key in data}
    return _with_both_names(data | parts, RENAMED_FIELDS[model])


@cache
def _parts(model: Any) -> list[tuple[str, Any]]:
    """Return the fields that hold a `renamed` model, directly or in a list, with that model."""
    fields = get_type_hints(model).items()
    return [
        (key, part)
        for key, hint in fields
        for part in (hint, *get_args(hint))
        if part in RENAMED_FIELDS
    ]


def _with_both_names(fields: dict[str, Any], names: dict[str, str]) -> dict[str, Any]:
    """Put each renamed field's value under its standard name, followed by its former name."""
    pairs = {
        name: (standard, former)
        for former, standard in names.items()
        for name in (former, standard)
    }
    return {name: value for key, value in fields.items() for name in pairs.get(key, (key,))}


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


class Envelope(ApiModel, Generic[D]):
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
