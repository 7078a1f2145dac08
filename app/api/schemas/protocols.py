"""Protocols that jobs can name, and the connections that they use."""

from __future__ import annotations

from typing import Any

from pydantic import Field

from app.api.schemas.envelope import Shape


class ProtocolOfJobs(Shape):
    """What a job's document names as `dispatch.type`."""

    name: str
    title: str
    about: str
    method: str = Field(description="Stands for the HTTP method in the history.")
    schemes: list[str] = Field(description="Of the URLs and connections that it takes.")
    lacks: str = Field(description="Which library is missing on this node, and what brings it.")
    schema_: dict[str, Any] = Field(alias="schema", description="JSON Schema of its options.")


class Protocols(Shape):
    """The protocols that this node knows, beside HTTP and reports."""

    protocols: list[ProtocolOfJobs]


class WorkingConnection(Shape):
    """That a node could connect to a server and log in there."""

    connection: str
    node: str
    took_ms: float
    warning: str = Field("", description="Set if the login could not be checked.")
