"""Looks up saved queries: `query` resources and built-in ones."""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from pathlib import Path
from typing import Any, Final, NamedTuple

from app.formats.definitions import read_yaml
from engine.core.clock import DAY_US, SystemClock, rfc3339
from engine.model.jobs.job import Document
from engine.model.kinds.query import QuerySpec
from engine.model.parameter import names_in
from engine.model.resource import KEEPS_NAME, Resource
from engine.state.view import View
from engine.timing.moments import parse_moment

KIND: Final = "query"
FOLDER: Final = Path(__file__).parents[3] / "data" / "queries"
_UNRESERVED: Final = (
    *("cost-by-day", "cost-by-job", "cost-by-namespace", "cost-totals"),
    *("endpoint-totals", "runs-by-endpoint"),
)
"""The built-in queries whose names users may have taken before. A user's query then wins."""


class Query(NamedTuple):
    """A saved query. A built-in one has version 0."""

    resource: Resource

    @property
    def spec(self) -> QuerySpec:
        return QuerySpec.model_validate(self.resource.body)

    @property
    def is_built_in(self) -> bool:
        return self.resource.version == 0

    @property
    def ref(self) -> str:
        """The query as `namespace/name`, or the name of a built-in one."""
        name = self.resource.name
        return name if self.is_built_in else f"{self.resource.namespace}/{name}"

    @property
    def title(self) -> str:
        return self.resource.body.get("title") or title_of(self.resource.name)

    def values(self, arguments: Mapping[str, Any]) -> Document:
        """Return the values to bind. A built-in query's `previous` follows the given period."""
        values = self.spec.values(arguments)
        if self.is_built_in and "previous" in values.keys() - map(str.lower, arguments):
            since_us, until_us = (
                parse_moment(str(values[name]["value"]), "UTC", SystemClock().now_us(), name)
                for name in ("since", "until")
            )
            values["previous"] = rfc3339(2 * since_us - until_us)
        return values


def title_of(name: str) -> str:
    """Return the title of a query, report or column that has none."""
    return name.replace("_", " ").replace("-", " ").capitalize()


@cache
def built_in_names() -> tuple[str, ...]:
    return tuple(path.stem for path in sorted(FOLDER.glob("*.yaml")))


def is_reserved(name: str) -> bool:
    """Return whether a name always means a built-in query."""
    return name in built_in_names() and name not in _UNRESERVED


def stored_queries(view: View) -> list[Query]:
    """Return the users' queries, oldest first."""
    return [*map(Query, sorted(view.resources(KIND), key=lambda resource: resource.created_us))]


def all_queries(view: View) -> list[Query]:
    """Return the users' queries and then the built-in ones, each sorted by name."""
    stored = sorted(stored_queries(view), key=lambda query: query.resource.name)
    return [*stored, *map(built_in_query, built_in_names())]


def find_query(view: View, ref: str) -> Query | None:
    """Look up `namespace/name`, or else a built-in query, or else the oldest one with a name."""
    stored = (
        query
        for query in stored_queries(view)
        if ref in (query.ref, query.resource.name)
        and (KEEPS_NAME in query.resource.own or not is_reserved(ref))
    )
    return next(stored, None) or (built_in_query(ref) if ref in built_in_names() else None)


def built_in_query(name: str) -> Query:
    """Return a built-in query. Outside a report, its period is the last seven days by default."""
    body = _built_in_body(name)
    midnight = (SystemClock().now_us() // DAY_US + 1) * DAY_US
    period = {
        "since": (rfc3339(midnight - 7 * DAY_US), "Start of the period"),
        "until": (rfc3339(midnight), "End of the period"),
        "previous": (rfc3339(midnight - 14 * DAY_US), "Start of the previous period"),
        "zone": ("UTC", "Time zone of days and hours"),
    }
    parameters = [
        {"name": used, "default": period[used][0], "description": period[used][1]}
        for used in names_in(body["sql"])
        if used in period
    ]
    body = body | {"parameters": [*body.get("parameters", ()), *parameters]}
    return Query(Resource(kind=KIND, namespace="default", name=name, body=body, version=0))


@cache
def _built_in_body(name: str) -> Document:
    (document,) = read_yaml((FOLDER / f"{name}.yaml").read_text(encoding="utf-8"), name)
    return dict(document)
