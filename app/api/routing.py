"""What every route under `/api/v1` has in common: nothing that a caller says is passed over."""

from __future__ import annotations

import difflib
from collections.abc import Callable, Collection, Coroutine, Iterator
from functools import partial
from typing import Any, Final, NamedTuple, TypeVar, get_args, get_origin

from fastapi import APIRouter
from fastapi.dependencies.models import Dependant
from fastapi.routing import APIRoute
from starlette.requests import Request
from starlette.responses import Response

from app.api.body import refuse_body
from app.api.deps import actor_of, node_services, services_of
from app.api.middleware.paths import redacted_path
from app.api.problems import Refusal
from app.audit.attempts import Noted
from app.gate.refused import Refused, forbidden
from engine.core.errors import InvalidDocument, Problem
from engine.guard.caller import access_of, address_of
from engine.guard.need import Need

Handler = Callable[[Request], Coroutine[Any, Any, Response]]

EVERYWHERE: Final = frozenset({"consistency", "_"})
"""A client may ask for confirmed reads once for all its calls; also where nothing is read.

`_` says nothing: browsers' libraries add it with another value each time, against caches.
"""

BY_NAMESPACE: Final = frozenset({"admin:audit"})
"""Permissions of administrators that somebody may have in some namespaces alone."""
F = TypeVar("F", bound=Callable[..., Any])


class Guard(NamedTuple):
    """The permission that a route asks for, "" for none; and whether it must hold everywhere."""

    permission: str
    everywhere: bool


_GUARDS: Final[dict[Callable[..., Any], Guard]] = {}
"""By the function of the route."""


def needs(permission: str, *, everywhere: bool = False) -> Callable[[F], F]:
    """Say what a route asks of its callers, somewhere at least; "" lets in whoever is known.

    What is for administrators is about the cluster, and so must hold everywhere.
    """
    is_admins = permission.startswith("admin:") and permission not in BY_NAMESPACE

    def declare(function: F) -> F:
        _GUARDS[function] = Guard(permission, everywhere or is_admins)
        return function

    return declare


class GuardedRoute(APIRoute):
    """A route that somebody needs a permission for.

    What a call is about is looked at later: reads show what the caller may see, and each command
    says what it needs.
    """

    def __init__(
        self,
        path: str,
        endpoint: Callable[..., Any],
        *,
        responses: dict[int | str, dict[str, Any]] | None = None,
        **how: Any,
    ):
        # Shapes of answers are for the OpenAPI document alone, and a node starts faster without.
        super().__init__(path, endpoint, **how)
        self.described = partial(APIRoute, path, endpoint, responses=responses, **how)
        """The same with the shapes of its answers."""

    @property
    def needs(self) -> str:
        """The permission; "" for whoever is known."""
        return _GUARDS[self.endpoint].permission

    @property
    def is_about_all(self) -> bool:
        """Whether the permission must hold everywhere, as what it shows is the cluster's."""
        return _GUARDS[self.endpoint].everywhere

    def get_route_handler(self) -> Handler:
        """FastAPI's own handler, behind the question."""
        handle = super().get_route_handler()
        permission, everywhere = _GUARDS[self.endpoint]

        async def answer(request: Request) -> Response:
            check(request, permission, everywhere=everywhere)
            return await handle(request)

        return answer


def check(
    request: Request, permission: str, namespace: str = "", *, everywhere: bool = False
) -> None:
    """Let pass who has a permission in a namespace, or somewhere if none is named.

    It must be everywhere for what is about the cluster.

    Raises:
        Refused: FORBIDDEN.
    """
    caller = actor_of(request)
    if not permission:
        return
    places = access_of(caller).where(permission)
    is_allowed = namespace in places if namespace else places
    if not (places.is_everywhere if everywhere else is_allowed):
        _note(request, caller, permission)
        raise forbidden(caller, Need(permission, namespace), anywhere=not everywhere)


def _note(request: Request, caller: str, permission: str) -> None:
    """Have a refusal in the audit, under the job that it was about where it was one."""
    services = node_services(request)
    job = services.view.job(next(map(str, request.path_params.values()), ""))
    services.attempts.note(
        Noted(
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
    """A route that refuses parameters that it does not know, and bodies that it does not take."""

    @property
    def parameters(self) -> frozenset[str]:
        """The names of the parameters that it knows."""
        return frozenset(_parameters(self.dependant))

    @property
    def takes_body(self) -> bool:
        """Whether a body says something to it."""
        return "requestBody" in (self.openapi_extra or {})

    @property
    def writes(self) -> bool:
        """Whether it has something agreed on."""
        return "idempotency-key" in _headers(self.dependant)

    def get_route_handler(self) -> Handler:
        """FastAPI's own handler, behind the two questions."""
        handle = super().get_route_handler()
        known, takes_body = self.parameters, self.takes_body
        lists = frozenset(_parameters(self.dependant, only_lists=True))
        if self.writes:
            handle = _confirming(handle)

        async def answer(request: Request) -> Response:
            _refuse_unheard(request, known, lists)
            if not takes_body:
                await refuse_body(request)
            return await handle(request)

        return answer


def operation_name(route: APIRoute) -> str:
    """What an operation is called in the OpenAPI document, and so in generated clients."""
    return route.name


class GuardedRouter(APIRouter):
    """A router of routes that need a permission: `needs`, unless they say another."""

    def __init__(self, *, needs: str, route_class: type[GuardedRoute] = GuardedRoute, **how: Any):
        super().__init__(route_class=route_class, **how)
        self._needs = needs

    def add_api_route(self, path: str, endpoint: Callable[..., Any], **how: Any) -> None:
        """As in `APIRouter`."""
        if endpoint not in _GUARDS:
            needs(self._needs)(endpoint)
        permission = {"x-permission": _GUARDS[endpoint].permission}
        extra = permission | (how.pop("openapi_extra", None) or {})
        super().add_api_route(path, endpoint, openapi_extra=extra, **how)


class ApiRouter(GuardedRouter):
    """A router of such routes, each called like its function."""

    def __init__(self, **how: Any):
        super().__init__(route_class=ApiRoute, generate_unique_id_function=operation_name, **how)


def _parameters(dependant: Dependant, *, only_lists: bool = False) -> Iterator[str]:
    for one in dependant.query_params:
        kind = one.field_info.annotation
        if not only_lists or any(get_origin(part) is list for part in (kind, *get_args(kind))):
            yield one.alias
    for inner in dependant.dependencies:
        yield from _parameters(inner, only_lists=only_lists)


def _headers(dependant: Dependant) -> Iterator[str]:
    yield from (one.alias.lower() for one in dependant.header_params)
    for inner in dependant.dependencies:
        yield from _headers(inner)


def _confirming(handle: Handler) -> Handler:
    """The same; but what this node does not know may be known to the others, and it asks first."""

    async def answer(request: Request) -> Response:
        try:
            return await handle(request)
        except (Refusal, Refused) as refused:
            if refused.code != "NOT_FOUND":
                raise
            await services_of(request).gate.proposer.barrier()
            return await handle(request)

    return answer


def _refuse_unheard(request: Request, known: Collection[str], lists: Collection[str]) -> None:
    """Turn away parameters of which nothing, or only the last value, would be heard."""
    if not request.scope["query_string"]:
        return
    problems = []
    for name in request.query_params:
        if name not in known and name not in EVERYWHERE:
            problems.append(Problem(name[:60], "is not a known parameter", _hint(name, known)))
        elif name not in lists and len(set(request.query_params.getlist(name))) > 1:
            problems.append(Problem(name, "has several values, and takes one", "send it once"))
    if problems:
        raise InvalidDocument(problems)


def _hint(name: str, known: Collection[str]) -> str:
    if not known:
        return "this route takes none"
    near = difflib.get_close_matches(name, known, n=1)
    return f"perhaps {near[0]}" if near else "one of " + ", ".join(sorted(known))
