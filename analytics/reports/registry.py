"""Reports that extensions write as code. All other reports are lists of saved queries."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable
from typing import Any, ClassVar, Final

from analytics.reports.document import Report
from analytics.reports.parameters import ReportParameters
from engine.core.registry import Registry

type NamedQueryRunner = Callable[[str], list[tuple[Any, ...]]]
"""Function that runs a built-in query over a report's runs, and returns its rows."""


class ReportKind(ABC):
    """A kind of report: its title, its description and how its document is built.

    `write` must depend only on its arguments: the query function and the report parameters.
    """

    title: ClassVar[str]
    explanation: ClassVar[str]

    @staticmethod
    @abstractmethod
    def write(ask: NamedQueryRunner, asked: ReportParameters) -> Report:
        """Build the report's document. This must also work if there are no runs."""


kinds: Final[Registry[type[ReportKind]]] = Registry(
    "report", group="chronos.reports", has=("title", "explanation", "write")
)
