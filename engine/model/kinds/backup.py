"""The `backup` resource kind: where and how often a running cluster backs itself up."""

from __future__ import annotations

from typing import Annotated, Final

from pydantic import Field, field_validator

from engine.core.durations import parse_duration
from engine.model.kinds import kind
from engine.model.kinds.storage_location import Placed
from engine.model.validation.checked import Description, Duration

EVERY_US_MIN: Final = 60_000_000


@kind("backup", plural="backups", is_global=True, guard="admin:cluster")
class BackupSpec(Placed):
    """Continuous backups of the cluster to a bucket or directory, for point-in-time restore."""

    every: Annotated[
        Duration,
        Field(
            description=(
                "How often a full snapshot of the cluster is copied and verified. Changes in "
                "between are copied every minute."
            )
        ),
    ] = "1h"
    keep: Annotated[
        Duration,
        Field(description="The minimum period for which backups are retained and can be restored."),
    ] = "30d"
    enabled: Annotated[bool, Field(description="Whether new backups are written.")] = True
    description: Description = ""

    @field_validator("every", "keep")
    @classmethod
    def _is_long_enough(cls, text: str) -> str:
        if parse_duration(text or "0s") < EVERY_US_MIN:
            raise ValueError("must be at least 1m")
        return text
