"""Semaphores: limits on how many runs may use something at the same time."""

from __future__ import annotations

from typing import Annotated

from pydantic import Field

from engine.model.kinds import Spec, kind
from engine.model.validation.checked import Description


@kind("semaphore", plural="semaphores")
class SemaphoreSpec(Spec):
    """A limit on concurrent runs, shared by all jobs that list it under `semaphores`."""

    permits: Annotated[int, Field(ge=1, le=100_000)] = 1
    """The number of runs that may hold the semaphore at once. With 1, they run one at a time."""
    description: Description = ""
