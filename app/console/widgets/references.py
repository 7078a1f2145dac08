"""Lists the jobs and resources that a form field can refer to, relative to a namespace."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from functools import cache
from typing import Any, Final
from zoneinfo import available_timezones

from app.client.errors import ApiError
from app.console.session import Console
from app.console.widgets.schema_form import Choices
from engine.guard.roles import BUILT_IN
from engine.model.kinds import KINDS

JOBS_OFFERED: Final = 200


def reference_choices(
    console: Console,
    namespace: str,
    fits: Callable[[Mapping[str, Any]], bool] = lambda _: True,
) -> Choices:
    """Return a function that lists the names a field can refer to from a namespace.

    Resources for which `fits` returns False are left out.
    """

    @cache
    def named(kind: str) -> list[str]:
        name = kind.removeprefix("@")
        if name == "timezone":
            return sorted(available_timezones())
        try:
            if name == "namespace":
                return [group["name"] for group in console.client.list_groups()["namespaces"]]
            if name == "job":
                jobs = console.client.jobs.list(limit=JOBS_OFFERED).first()["jobs"]
                return [f"{job['namespace']}/{job['name']}" for job in jobs]
            if name not in KINDS:
                return []
            plural = KINDS[name].plural
            resources = console.client.request("GET", f"/api/v1/{plural}")[plural]
        except ApiError:  # the user may not list this kind, but can still type a name
            return []
        built_in = list(BUILT_IN) if name == "role" else []
        sign = "@" if kind.startswith("@") else ""
        return built_in + [
            sign + _relative_name(resource, namespace) for resource in resources if fits(resource)
        ]

    return lambda kinds: [choice for kind in kinds for choice in named(kind)]


def has_scheme(schemes: Collection[str]) -> Callable[[Mapping[str, Any]], bool]:
    """Return a predicate that tests whether a connection's URL has one of these schemes."""
    return lambda connection: str(connection.get("url", "")).partition("://")[0].lower() in schemes


def _relative_name(resource: Mapping[str, Any], namespace: str) -> str:
    """Return a resource's name, prefixed with its namespace if that is a different one."""
    own_namespace = resource.get("namespace")
    name: str = resource.get("id") or resource["name"]
    return name if own_namespace in (None, namespace) else f"{own_namespace}/{name}"
