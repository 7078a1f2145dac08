"""Saved queries as releases up to 0.1.2 stored them. Level 8 makes them resources."""

from __future__ import annotations

from dataclasses import asdict, dataclass
from typing import Any, Final

from engine.core.ids import Instant
from engine.model.demo import TAGS
from engine.model.parameter import Parameter
from engine.model.resource import KEEPS_NAME, Resource

_DEMO_DESCRIPTION: Final = "Part of the synthetic demo company."


@dataclass(frozen=True, slots=True, kw_only=True)
class Chart:
    """The chart for a query's result, with columns by name; an empty `kind` is unspecified."""

    kind: str = ""
    x: str = ""
    y: str = ""
    color: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class SavedQuery:
    """A stored SQL query. `version` counts edits from 1."""

    name: str
    sql: str
    title: str = ""
    description: str = ""
    namespace: str = "default"
    parameters: tuple[Parameter, ...] = ()
    chart: Chart = Chart()
    owner: str = ""
    version: int = 0
    updated_at: Instant = 0
    updated_by: str = ""

    def as_resource(self) -> Resource:
        parameters = [
            _without_empty(asdict(parameter) | {"type": parameter.type.value})
            for parameter in self.parameters
        ]
        body = {
            "title": self.title,
            "description": self.description,
            "sql": self.sql,
            "parameters": parameters,
            "chart": _without_empty(asdict(self.chart)),
        }
        own: dict[str, Any] = {"owner": self.owner, KEEPS_NAME: True}
        if self.description.endswith(_DEMO_DESCRIPTION):
            own |= TAGS
        return Resource(
            kind="query",
            namespace=self.namespace,
            name=self.name,
            body=_without_empty(body),
            version=self.version,
            updated_us=self.updated_at,
            updated_by=self.updated_by,
            own=own,
        )


def _without_empty(fields: dict[str, Any]) -> dict[str, Any]:
    """Leave out default values, as a stored resource does. A parameter's default may be ""."""
    return {
        name: value
        for name, value in fields.items()
        if value or (name == "default" and value is not None)
    }
