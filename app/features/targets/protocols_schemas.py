"""API models for the protocols and connections that jobs use to reach their targets."""

from __future__ import annotations

from typing import Any

from pydantic import Field

from app.api.envelope import Shape


class ProtocolOfJobs(Shape):
    """A protocol that a job can select with `dispatch.type`."""

    name: str
    title: str
    about: str
    method: str = Field(
        description="The value that the run history shows in place of an HTTP method."
    )
    schemes: list[str] = Field(
        description="URL schemes that the protocol accepts in URLs and connections."
    )
    lacks: str = Field(
        description=(
            "The library that this node is missing for the protocol, and how to install it."
        )
    )
    schema_: dict[str, Any] = Field(
        alias="schema", description="JSON Schema of the protocol's options."
    )


class Protocols(Shape):
    """The protocols that this node supports in addition to HTTP and reports."""

    protocols: list[ProtocolOfJobs]


class WorkingConnection(Shape):
    """Confirmation that a node connected and logged in to a connection's server."""

    connection: str
    node: str
    took_ms: float
    warning: str = Field("", description="Set if the login could not be checked.")
