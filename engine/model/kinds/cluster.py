"""The `cluster` resource kind: the other Chronos clusters in the fleet that this one manages."""

from __future__ import annotations

from typing import Annotated

from pydantic import Field, field_validator

from engine.model.kinds import Spec, kind
from engine.model.kinds.connection import ConnectionName
from engine.model.validation.checked import Description, Duration

Labels = Annotated[dict[str, str], Field(max_length=50)]


@kind("cluster", plural="clusters", is_global=True)
class ClusterSpec(Spec):
    """Another Chronos cluster that this cluster manages as part of its fleet."""

    connection: ConnectionName
    """The connection to the cluster. It lists the node addresses, separated by commas, and has one
    of that cluster's API keys as its password."""
    console: Annotated[
        str, Field(max_length=2_000, pattern=r"^(https?://[^\s/?#@]+(/[^\s?#]*)?)?$")
    ] = ""
    """The URL of the cluster's console."""
    labels: Labels = Field(default_factory=dict)
    """Labels used to select the cluster, such as region: eu."""
    wave: Annotated[int, Field(ge=0, le=1_000)] = 0
    """The cluster's upgrade wave. Lower waves go first, and clusters in the same wave are upgraded
    together."""
    proof: Duration = "1h"
    """How long the cluster must stay healthy on a new version before the next upgrade wave
    starts."""
    description: Description = ""

    @field_validator("connection")
    @classmethod
    def _is_named(cls, text: str) -> str:
        if not text:
            raise ValueError("is missing")
        return text

    def uses(self, namespace: str) -> tuple[str, ...]:
        """Return the namespace of the cluster's connection."""
        return (self.connection.partition("/")[0],)
