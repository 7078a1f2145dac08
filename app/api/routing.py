"""Route and router classes that check permissions and reject unknown input.

Every route under `/api/v1` uses them, so nothing that a caller sends is silently ignored.
"""

from __future__ import annotations

import difflib
from collections.abc import Callable, Collection, Coroutine, Iterator
from contextlib import AsyncExitStack
from functools import partial
from typing import Any, Final, NamedTuple, cast, get_args, get_origin, get_type_hints

from fastapi import APIRouter
from fastapi.dependencies.models import Dependant
from fastapi.routing import APIRoute
from starlette.convertors import Convertor, register_url_convertor
from starlette.requests import Request
from starlette.responses import Response

from app.api.body import may_be_large, refuse_body
from app.api.deps import actor_of, node_services, services_of
from app.api.envelope import Envelope, documents
from app.api.middleware.paths import JOB_NAME_SEPARATOR, redacted_path
from app.api.problems import Refusal, Reply
from app.auth.audit_events import AccessEvent
from app.writes.refused import Refused, forbidden
from engine.core.errors import InvalidDocument, Problem
from engine.guard.caller import access_of, address_of
from engine.guard.need import Need

Handler = Callable[[Request], Coroutine[Any, Any, Response]]

EVERYWHERE: Final = frozenset({"consistency", "_", "_t", "t", "ts", "cb", "cachebust", "nocache"})
"""Query parameters that every API route accepts.

A client may send `consistency` on all of its calls, even those that read nothing. The others are
ignored: clients add them with a changing value to bypass caches.
"""

BY_NAMESPACE: Final = frozenset({"admin:audit"})
"""Admin permissions that can be granted per namespace instead of cluster-wide."""


class JobRef(Convertor[str]):
    """Path convertor for a job's ID or `namespace/name`."""

    regex = "[^/]+(?:/[^/]+)?"

    def convert(self, value: str) -> str:
        return value.replace(JOB_NAME_SEPARATOR, "/")

    def to_string(self, value: str) -> str:
        return value


register_url_convertor("jobref", JobRef())


class Guard(NamedTuple):
    """The permission that a route requires, and whether it is needed in all namespaces.

    An empty string means that no permission is required.
    """

    permission: str
    everywhere: bool
    is_delegated: bool


_GUARDS: Final[dict[Callable[..., Any], Guard]] = {}
"""The required permission of each route, keyed by its handler function."""


def needs[F: Callable[..., Any]](
    permission: str, *, everywhere: bool = False, is_delegated: bool = False
) -> Callable[[F], F]:
    """Declare the permission that a route's callers need in at least one namespace.

    An empty string admits any authenticated caller. Admin permissions concern the whole cluster, so
    callers need them in all namespaces. `is_delegated` also admits the administrator of any
    namespace, so the route's command must check which one.
    """
    is_admins = permission.startswith("admin:") and permission not in BY_NAMESPACE

    def declare(function: F) -> F:
        _GUARDS[function] = Guard(permission, everywhere or is_admins, is_delegated)
        return function

    return declare


class TypedRoute(APIRoute):
    """A route that is documented with the model in its handler's `Reply[...]` annotation."""

    def __init__(
        self,
        path: str,
        endpoint: Callable[..., Any],
        *,
        responses: dict[int | str, dict[str, Any]] | None = None,
        **options: Any,
    ):
        # Response models are only needed for the OpenAPI document, and a node starts faster without
        # them.
        options["response_model"] = None
        super().__init__(path, endpoint, **options)
        self._declared_responses = responses or {}
        self._copy = partial(APIRoute, path, endpoint, **options)

    def all_responses(self) -> dict[int | str, dict[str, Any]]:
        """Return the route's OpenAPI responses, adding the handler's annotated success response."""
        returned = get_type_hints(self.endpoint).get("return")
        status = self.status_code or 200
        if get_origin(returned) is not Reply or status in self._declared_responses:
            return self._declared_responses
        envelope = cast(Any, Envelope)[get_args(returned)]
        return documents(status, envelope) | self._declared_responses

    def with_response_models(self) -> APIRoute:
        """Return a copy of this route that includes its response models."""
        return self._copy(responses=self.all_responses())


class GuardedRoute(TypedRoute):
    """A route that requires a permission.

    Access to the specific job or resource is checked later: reads return only what the caller may
    see, and each write command declares the permissions that it needs.
    """

    @property
    def needs(self) -> str:
        """The permission that this route requires, or "" for any authenticated caller."""
        return _GUARDS[self.endpoint].permission

    @property
    def is_cluster_wide(self) -> bool:
        """Whether this route shows cluster-wide data, so needs its permission in all namespaces."""
        return _GUARDS[self.endpoint].everywhere

    def get_route_handler(self) -> Handler:
        """Wrap FastAPI's route handler with the permission check. Large requests take turns."""
        handle = super().get_route_handler()
        permission, everywhere, is_delegated = _GUARDS[self.endpoint]

        async def answer(request: Request) -> Response:
            if not (is_delegated and access_of(actor_of(request)).administered(permission)):
                check(request, permission, everywhere=everywhere)
            if not may_be_large(request):
                return await handle(request)
            async with AsyncExitStack() as request.state.held:  # `body_of` adds the turn to it
                return await handle(request)

        return answer


def check(
    request: Request, permission: str, namespace: str = "", *, everywhere: bool = False
) -> None:
    """Require the caller to have a permission in a namespace, or in any if none is given.

    Set `everywhere` for cluster-wide operations, which need the permission in all namespaces.

    Raises:
        Refused: FORBIDDEN, if the caller lacks the permission.
    """
    caller = actor_of(request)
    if not permission:
        return
    namespaces = access_of(caller).namespaces_with(permission)
    is_allowed = namespace in namespaces if namespace else namespaces
    if not (namespaces.is_everywhere if everywhere else is_allowed):
        _audit_denial(request, caller, permission)
        if not (namespace or everywhere):
            namespace = _namespace_of_incident(request)
        raise forbidden(caller, Need(permission, namespace), anywhere=not everywhere)


def _namespace_of_incident(request: Request) -> str:
    """Return the namespace of the incident in a request's path, if the caller may see it."""
    identity = request.path_params.get("incident_id")
    incident = services_of(request).view.incident(identity) if identity else None
    return incident.namespace if incident else ""


def _audit_denial(request: Request, caller: str, permission: str) -> None:
    """Record a denied request in the audit log, under its job if it refers to one."""
    services = node_services(request)
    job = services.view.job(next(map(str, request.path_params.values()), ""))
    services.attempts.note(
        AccessEvent(
            getattr(request.scope.get("route"), "name", ""),
            str(caller),
            address_of(caller),
            job.id if job else redacted_path(request.scope),
            job.namespace if job else "",
            code="FORBIDDEN",
            permission=permission,
        )
    )


class ApiRoute(GuardedRoute):
    """A route that rejects unknown query parameters and unexpected request bodies."""

    @property
    def parameters(self) -> frozenset[str]:
        """Names of the query parameters that this route accepts."""
        return frozenset(_parameters(self.dependant))

    @property
    def takes_body(self) -> bool:
        """Whether this route accepts a request body."""
        return "requestBody" in (self.openapi_extra or {})

    @property
    def writes(self) -> bool:
        """Whether this route writes to the Raft log."""
        return "idempotency-key" in _headers(self.dependant)

    def get_route_handler(self) -> Handler:
        """Wrap the route handler with checks for unknown parameters and unexpected bodies."""
        handle = super().get_route_handler()
        accepted, takes_body = self.parameters, self.takes_body
        lists = frozenset(_parameters(self.dependant, only_lists=True))
        if self.writes:
            handle = _retry_after_barrier(handle)

        async def answer(request: Request) -> Response:
            _reject_unknown_parameters(request, accepted, lists)
            if not takes_body:
                await refuse_body(request)
            return await handle(request)

        return answer


def operation_name(route: APIRoute) -> str:
    """Return a route's operation ID for the OpenAPI document and generated clients."""
    return route.name


class GuardedRouter(APIRouter):
    """A router whose routes require the permission `needs`, unless they declare another."""

    def __init__(
        self, *, needs: str, route_class: type[GuardedRoute] = GuardedRoute, **options: Any
    ):
        super().__init__(route_class=route_class, **options)
        self._needs = needs

    def add_api_route(self, path: str, endpoint: Callable[..., Any], **how: Any) -> None:
        """Add a route, recording its required permission in the OpenAPI document."""
        if endpoint not in _GUARDS:
            needs(self._needs)(endpoint)
        permission = {"x-permission": _GUARDS[endpoint].permission}
        extra = permission | (how.pop("openapi_extra", None) or {})
        super().add_api_route(path, endpoint, openapi_extra=extra, **how)


class ApiRouter(GuardedRouter):
    """A router of `ApiRoute` routes, whose operation IDs are their handler names."""

    def __init__(self, **options: Any):
        super().__init__(
            route_class=ApiRoute, generate_unique_id_function=operation_name, **options
        )


def _parameters(dependant: Dependant, *, only_lists: bool = False) -> Iterator[str]:
    for parameter in dependant.query_params:
        kind = parameter.field_info.annotation
        if not only_lists or any(get_origin(part) is list for part in (kind, *get_args(kind))):
            yield parameter.alias
    for inner in dependant.dependencies:
        yield from _parameters(inner, only_lists=only_lists)


def _headers(dependant: Dependant) -> Iterator[str]:
    yield from (header.alias.lower() for header in dependant.header_params)
    for inner in dependant.dependencies:
        yield from _headers(inner)


def _retry_after_barrier(handle: Handler) -> Handler:
    """Wrap a handler so that it retries once after NOT_FOUND, once caught up on the Raft log.

    Other nodes may already have an object that this node has not applied yet.
    """

    async def answer(request: Request) -> Response:
        try:
            return await handle(request)
        except (Refusal, Refused) as refused:
            if refused.code != "NOT_FOUND":
                raise
            await services_of(request).gate.proposer.barrier()
            return await handle(request)

    return answer


def _reject_unknown_parameters(
    request: Request, accepted: Collection[str], lists: Collection[str]
) -> None:
    """Reject unknown query parameters, and conflicting values for single-valued ones."""
    if not request.scope["query_string"]:
        return
    problems = []
    for name in request.query_params:
        if name not in accepted and name not in EVERYWHERE:
            problems.append(Problem(name[:60], "is not a known parameter", _hint(name, accepted)))
        elif name not in lists and len(set(request.query_params.getlist(name))) > 1:
            problems.append(
                Problem(name, "has several values, but accepts only one", "send the parameter once")
            )
    InvalidDocument.raise_if_any(problems)


def _hint(name: str, accepted: Collection[str]) -> str:
    if not accepted:
        return "this route takes no parameters"
    near = difflib.get_close_matches(name, accepted, n=1)
    return f"perhaps {near[0]}" if near else "one of " + ", ".join(sorted(accepted))
