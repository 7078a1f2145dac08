"""Legal holds: history that must not be deleted, whatever its age."""

from __future__ import annotations

from typing import Annotated

from pydantic import Field, model_validator

from engine.model.checked import Names
from engine.model.kinds import Spec, kind


@kind("hold", plural="holds", is_global=True, guard="admin:audit")
class HoldSpec(Spec):
    """Keeps runs from retention, and people from being erased, until it is deleted."""

    reason: Annotated[str, Field(max_length=2_000, description="The case, or who asked.")] = ""
    namespaces: Annotated[Names, Field(description="Names, or patterns such as pay-*.")] = ()
    jobs: Annotated[
        Names, Field(description="Ids, or names such as etl/*; without a /, of any namespace.")
    ] = ()
    people: Annotated[
        Names, Field(description="Runs of all jobs that they changed or started, and their names.")
    ] = ()

    @model_validator(mode="after")
    def _holds_something(self) -> HoldSpec:
        if not (self.namespaces or self.jobs or self.people):
            raise ValueError("the hold holds nothing; name namespaces, jobs or people")
        return self
