"""API models for pauses, which temporarily stop jobs from running."""

from __future__ import annotations

from typing import Annotated, Literal, TypedDict

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel


class PauseRequest(ApiModel):
    """A request to pause jobs. Without `until` or `for`, the pause lasts indefinitely."""

    scope: str
    """The jobs to pause: job:NAMESPACE/NAME, tag:KEY:VALUE, namespace:NAME or all."""
    namespace: str | None = None
    """Limits the pause of a tag to this namespace. If you may pause jobs in only one, that is the
    default."""
    note: str = ""
    from_: str | None = Field(None, alias="from")
    """Start of the pause (RFC 3339). Defaults to now."""
    until: str | None = None
    """End of the pause (RFC 3339)."""
    for_: str | None = Field(None, alias="for")
    """Duration of the pause, such as "2h"."""


_PauseFrom = TypedDict("_PauseFrom", {"from": str})


class Pause(ResponseModel, _PauseFrom):
    """A pause of jobs. Their fire times in the range [from, until) are skipped."""

    id: str
    scope: str
    namespace: Annotated[str, Field(description="The paused jobs' namespace, or empty for all.")]
    job_name: str
    until: str | None
    note: str
    by: str
    state: Literal["planned", "active", "over"]


class Pauses(ResponseModel):
    """A list of pauses, newest first."""

    pauses: list[Pause]
    total: int
