"""API models for pauses, which temporarily stop jobs from running."""

from __future__ import annotations

from typing import Annotated, Literal, TypedDict

from pydantic import Field

from app.api.envelope import ResponseModel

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
