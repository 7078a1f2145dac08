"""Declares EventBridge Scheduler operations and adapts their requests and errors."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import orjson
from pydantic import ValidationError
from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route

from app.api.body import accepts, body_of, read_object
from app.api.deps import actor_of, request_key, services_of
from app.api.middleware.limit import check_caller_limit
from app.api.problems import answer_error
from app.features.eventbridge.operations.shapes import Shape
from app.features.eventbridge.operations.signatures import region_of, signer_of
from engine.core import limits
from engine.core.errors import ChronosError, InvalidDocument, Problem
from engine.core.ids import RequestId
from engine.guard.caller import Caller

if TYPE_CHECKING:
    from app.node.services import Services

PREFIX: Final = "/aws"
ROUTES: Final[list[Route]] = []
"""Routes of all declared EventBridge operations."""
type AwsDocument = dict[str, Any]


class AwsCall(NamedTuple):
    """Context of an EventBridge operation: services, caller, AWS region and idempotency key."""

    services: Services
    actor: Caller
    region: str
    key: RequestId


type OperationHandler[T] = Callable[[AwsCall, T], Awaitable[AwsDocument]]
"""Handler of an EventBridge operation."""
_QUERY_ALIASES: Final = {
    "groupName": "GroupName",
    "ScheduleGroup": "GroupName",
    "clientToken": "ClientToken",
}
"""Maps query parameter names to the request members that they set."""
_LISTS: Final = ("TagKeys",)
_AWS_FIELD_NAMES: Final = {
    "schedule": "ScheduleExpression",
    "timezone": "ScheduleExpressionTimezone",
    "starts_at": "StartDate",
    "ends_at": "EndDate",
    "window": "FlexibleTimeWindow",
    "name": "Name",
    "namespace": "GroupName",
    "dispatch": "Target",
}
"""Maps job fields to the corresponding members of an EventBridge schedule."""
_ERRORS: Final = {
    "FORBIDDEN": (403, "AccessDeniedException"),
    "POLICY_VIOLATION": (403, "AccessDeniedException"),
    "UNAUTHENTICATED": (401, "UnrecognizedClientException"),
    "NOT_FOUND": (404, "ResourceNotFoundException"),
    "CONFLICT": (409, "ConflictException"),
    "IDEMPOTENCY_MISMATCH": (409, "ConflictException"),
    "QUOTA_EXCEEDED": (402, "ServiceQuotaExceededException"),
    "RATE_LIMITED": (429, "ThrottlingException"),
    "NO_LEADER": (503, "InternalServerException"),
    "STORE_ERROR": (500, "InternalServerException"),
}
"""Maps error codes to AWS's HTTP statuses and exception names. All others are validation errors."""


def operation[T: Shape](
    method: str, path: str, takes: type[T]
) -> Callable[[OperationHandler[T]], OperationHandler[T]]:
    """Return a decorator that registers a handler as an EventBridge operation."""

    def declare(act: OperationHandler[T]) -> OperationHandler[T]:
        @accepts(limits.WEBHOOK_BODY)
        async def answer(request: Request) -> Response:
            try:
                caller = await signer_of(request)
                if caller is not actor_of(request) and (
                    refusal := await check_caller_limit(request.app.state.limits, caller)
                ):
                    return _aws_error_response(refusal)
                request.scope["chronos.actor"] = caller
                parameters = _validate(takes, await _read_parameters(request))
                key = await request_key(request, getattr(parameters, "client_token", "") or None)
                call = AwsCall(services_of(request), caller, region_of(request), key)
                return JSONResponse(await _run_with_fresh_retry(act, call, parameters))
            except ChronosError as error:
                return _aws_error_response(
                    await answer_error(request, _with_aws_field_names(error))
                )

        ROUTES.append(Route(f"{PREFIX}{path}", answer, methods=[method], name=act.__name__))
        return act

    return declare


async def _read_parameters(request: Request) -> AwsDocument:
    """Merge a request's body, query parameters and path parameters into one dict."""
    parameters = await read_object(request) if await body_of(request) else {}
    for name in request.query_params:
        values = request.query_params.getlist(name)
        parameters[_QUERY_ALIASES.get(name, name)] = values if name in _LISTS else values[-1]
    return parameters | request.path_params


def _validate[T: Shape](takes: type[T], parameters: AwsDocument) -> T:
    """Validate request parameters against an operation's model.

    Raises:
        InvalidDocument: the parameters are invalid. Lists every problem.
    """
    try:
        return takes.model_validate(parameters)
    except ValidationError as error:
        raise InvalidDocument(map(_problem, error.errors())) from None


def _problem(error: Mapping[str, Any]) -> Problem:
    field = ".".join(map(str, error["loc"]))
    if error["type"] == "extra_forbidden":
        return Problem(field, "is not known to Chronos", "leave it out")
    reason = str(error["msg"]).removeprefix("Value error, ")
    return Problem(field, "is missing" if error["type"] == "missing" else reason)


async def _run_with_fresh_retry[T: Shape](
    act: OperationHandler[T], call: AwsCall, parameters: T
) -> AwsDocument:
    """Run an operation. On NOT_FOUND, catch up with the cluster and try once more."""
    try:
        return await act(call, parameters)
    except ChronosError as error:
        if getattr(error, "code", "") != "NOT_FOUND":
            raise
        await call.services.gate.proposer.barrier()
        return await act(call, parameters)


def _with_aws_field_names(error: ChronosError) -> ChronosError:
    """Rename the job fields in a validation error to the AWS members that the client sent."""
    if not isinstance(error, InvalidDocument):
        return error
    return InvalidDocument(
        replace(problem, field=_AWS_FIELD_NAMES.get(problem.field.partition(".")[0], problem.field))
        for problem in error.problems
    )


def _aws_error_response(refusal: Response) -> Response:
    """Convert a REST API error response to the format that AWS clients expect."""
    error = orjson.loads(refusal.body)["error"]
    status, name = _ERRORS.get(error["code"], (400, "ValidationException"))
    problems = error["details"] if status == 400 else ()
    details = "; ".join(
        f"{problem['field']} {problem['reason']} ({problem['hint']})" for problem in problems
    )
    message = details.replace(" ()", "") or error["message"]
    return JSONResponse({"Message": message}, status, {"x-amzn-ErrorType": name})
