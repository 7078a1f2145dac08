"""Graphite: a value of a metric, by the plaintext protocol."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, ClassVar

from pydantic import Field

from engine.model.targets import protocol
from engine.model.targets.server import Server


@protocol("graphite")
class Graphite(Server):
    """Which metric has which value."""

    METHOD: ClassVar[str] = "SEND"
    PORTS: ClassVar[Mapping[str, int]] = {"graphite": 2003}

    metric: Annotated[str, Field(pattern=r"^[\w.-]{1,200}$", description="Such as shop.runs.")]
    value: Annotated[float, Field(allow_inf_nan=False)] = 1.0

    @property
    def place(self) -> str:
        """The metric."""
        return self.metric
