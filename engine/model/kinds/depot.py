"""Cold storage (the `depot` kind): holds old attempts, logs and results to save disk space."""

from __future__ import annotations

from typing import Final

from pydantic import field_validator

from engine.core.durations import parse_duration
from engine.model.kinds import kind
from engine.model.kinds.storage_location import Placed
from engine.model.validation.checked import Description, Duration

AFTER_US_MIN: Final = 86_400_000_000


@kind("depot", plural="depots", is_global=True, guard="admin:cluster")
class DepotSpec(Placed):
    """Cold storage that moves old attempts, logs and results to a bucket or directory."""

    after: Duration = "30d"
    """The age at which they are moved. Results move earlier if a node's disk is short."""
    enabled: bool = True
    """Whether anything is moved. What was already moved can still be read."""
    description: Description = ""

    @field_validator("after")
    @classmethod
    def _check_after(cls, text: str) -> str:
        if parse_duration(text or "0s") < AFTER_US_MIN:
            raise ValueError("must be at least 1d, because whole days are moved")
        return text
