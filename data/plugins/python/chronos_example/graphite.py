"""Graphite: send a metric value with the plaintext protocol."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, ClassVar

from pydantic import Field

from chronos_cron.plugin import ServerOptions, protocol


@protocol("graphite")
class Graphite(ServerOptions):
    """The metric and the value to send."""

    METHOD: ClassVar[str] = "SEND"
    PORTS: ClassVar[Mapping[str, int]] = {"graphite": 2003}

    metric: Annotated[str, Field(pattern=r"^[\w.-]{1,200}$", description="Such as shop.runs.")]
    value: Annotated[float, Field(allow_inf_nan=False)] = 1.0

    @property
    def place(self) -> str:
        """The destination on the server, which is the name of the metric."""
        return self.metric
