"""Legal holds: history that must not be deleted, whatever its age."""

from __future__ import annotations

from typing import Annotated

from pydantic import Field, model_validator

from engine.model.kinds import Spec, kind
from engine.model.validation.checked import Names


@kind("hold", plural="holds", is_global=True, guard="admin:audit")
class HoldSpec(Spec):
    """A legal hold, which blocks the expiry of runs and the erasure of users while it exists."""

    reason: Annotated[str, Field(max_length=2_000)] = ""
    """The legal case, or who requested the hold."""
    namespaces: Names = ()
    """The namespaces whose runs are held: names, or patterns such as pay-*."""
    jobs: Names = ()
    """The jobs whose runs are held: IDs, or names such as etl/*. A name without a / matches in any
    namespace."""
    people: Names = ()
    """The users whose names are preserved, along with the runs of all jobs that they changed or
    started."""

    @model_validator(mode="after")
    def _holds_something(self) -> HoldSpec:
        if not (self.namespaces or self.jobs or self.people):
            raise ValueError("the hold covers nothing; specify namespaces, jobs or people")
        return self
