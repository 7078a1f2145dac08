"""API models for the protocols and connections that jobs use to reach their targets."""

from __future__ import annotations

from typing import Annotated, Any, NotRequired

from pydantic import Field

from app.api.envelope import ResponseModel


class ProtocolOfJobs(ResponseModel):
    """A protocol that a job can select with `dispatch.type`."""

    name: str
    title: str
    about: str
    method: str
    """The value that the run history shows in place of an HTTP method."""
    schemes: list[str]
    """URL schemes that the protocol accepts in URLs and connections."""
    lacks: str
    """The library that this node is missing for the protocol, and how to install it."""
    schema: dict[str, Any]
    """JSON Schema of the protocol's options."""


class Protocols(ResponseModel):
    """The protocols that this node supports in addition to HTTP and reports."""

    protocols: list[ProtocolOfJobs]
    command_modes: list[str]
    """The modes in which this node may run commands itself."""
    has_container_engine: bool
    """Whether this node may run containers on its own machine."""


class WorkingConnection(ResponseModel):
    """Confirmation that a node connected and logged in to a connection's server."""

    connection: str
    node: str
    took_ms: float
    warning: NotRequired[Annotated[str, Field(default="")]]
    """A warning, set if the login to the server could not be checked."""
