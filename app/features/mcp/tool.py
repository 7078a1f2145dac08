"""Declares MCP tools from functions, using their name, docstring and type hints.

A tool that reads returns its result. A tool that writes returns a `Change`, which remains a plan
until the user confirms it.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Annotated, Any, Final, Literal, get_type_hints

from pydantic import BaseModel, ConfigDict, Field, create_model

from app.client.api import ApiClient
from app.features.mcp.answers import Json
from engine.model.permission import covers


class Part(BaseModel):
    """Base class of tool results, which keep only the API fields that an assistant needs."""

    model_config = ConfigDict(extra="ignore")


@dataclass(frozen=True, slots=True)
class Change:
    """A change that a tool plans to make once the user confirms it.

    Attributes:
        summary: a one-sentence summary for the user who decides.
        carry_out: applies the change, given a client and an idempotency key; None if there is
            nothing to do.
        details: further information for the user.
        basis: state that must be unchanged when the change is applied, in addition to the summary.
    """

    summary: str
    carry_out: Callable[[ApiClient, str], object] | None
    details: str = ""
    basis: object = None


class Outcome(Part):
    """The outcome of a tool call that makes a change."""

    status: Literal["planned", "done", "unchanged", "declined"]
    change: str = Field(description="Summary of the change that was made or is planned.")
    details: str = ""
    next: str = Field("", description="What the assistant should do next.")
    confirm: str = Field("", description="Confirmation code for the planned change.")
    result: Json = Field({})


@dataclass(frozen=True, slots=True)
class Tool:
    """An MCP tool that an assistant can call.

    Attributes:
        description: the description from which the model chooses a tool.
        needs: permissions or permission patterns, of which the caller needs at least one. The node
            enforces permissions; this only hides tools that it would refuse.
        input_model: the model of the tool's arguments.
        output_model: the model of the tool's result.
        call: the function, which takes a client followed by the arguments.
        destroys: whether the tool deletes or overwrites data.
    """

    name: str
    description: str
    needs: tuple[str, ...]
    input_model: type[BaseModel]
    output_model: type[BaseModel]
    call: Callable[..., Any]
    destroys: bool = False

    @property
    def title(self) -> str:
        """Human-readable title of the tool."""
        return self.name.replace("_", " ").capitalize()

    @property
    def is_change(self) -> bool:
        """Whether the tool makes changes, and so needs the user's confirmation."""
        return self.output_model is Outcome

    def is_for(self, permissions: Iterable[str]) -> bool:
        """Return whether a caller with the given permissions can use this tool."""
        return not self.needs or any(
            covers(need, permission) for need in self.needs for permission in permissions
        )


TOOLS: Final[dict[str, Tool]] = {}
CONFIRM: Final = "confirm"
_CONFIRM: Final = Annotated[
    str,
    Field(
        description=(
            "Omit this in the first call. After the user approves the plan, pass its "
            "confirmation code."
        )
    ),
]


def tool(*needs: str, destroys: bool = False) -> Callable[[Callable[..., Any]], Any]:
    """Register the decorated function as an MCP tool."""

    def declare(call: Callable[..., Any]) -> Callable[..., Any]:
        hints = get_type_hints(call, include_extras=True)
        gives = hints.pop("return")
        takes: dict[str, Any] = {
            name: (hints[name], ... if parameter.default is parameter.empty else parameter.default)
            for name, parameter in inspect.signature(call).parameters.items()
            if hints[name] is not ApiClient
        }
        if gives is Change:
            gives, takes[CONFIRM] = Outcome, (_CONFIRM, "")
        name = call.__name__
        strict = ConfigDict(extra="forbid")
        TOOLS[name] = Tool(
            name=name,
            description=inspect.cleandoc(call.__doc__ or ""),
            needs=needs,
            input_model=create_model(name, __config__=strict, **takes),
            output_model=gives,
            call=call,
            destroys=destroys,
        )
        return call

    return declare
