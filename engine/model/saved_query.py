"""Saved queries: named SQL with its parameters and chart settings."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Final

from engine.core.ids import Instant
from engine.model.parameter import Parameter

NAME: Final = re.compile(r"[a-z0-9][a-z0-9_-]{0,79}")
CHART_KINDS: Final = ("line", "bar", "point", "area")


@dataclass(frozen=True, slots=True, kw_only=True)
class Chart:
    """The chart for a query's result, with columns by name; an empty `kind` is unspecified."""

    kind: str = ""
    x: str = ""
    y: str = ""
    color: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class SavedQuery:
    """A stored SQL query. `version` counts edits from 1, and is 0 for a built-in query."""

    name: str
    sql: str
    title: str = ""
    description: str = ""
    namespace: str = "default"
    parameters: tuple[Parameter, ...] = ()
    chart: Chart = Chart()
    owner: str = ""
    version: int = 0
    updated_at: Instant = 0
    updated_by: str = ""
