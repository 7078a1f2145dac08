"""The registry of report kinds, and the function that generates a report by kind name."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import ClassVar, Final

from analytics.reports.document import Report
from analytics.reports.parameters import ReportParameters
from engine.core.registry import Registry
from engine.history.export.reader import NamedQueryRunner, SegmentReader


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
    "report",
    package="analytics.reports.kinds",
    group="chronos.reports",
    has=("title", "explanation", "write"),
)


def report(reader: SegmentReader, kind: str, parameters: ReportParameters) -> Report:
    """Generate a report from the exported run history.

    Raises:
        UnknownName: the report kind does not exist.
        InvalidDocument: the time zone does not exist.
    """
    writer = kinds.get(kind)
    return reader.choose(parameters.selection(), lambda query: writer.write(query, parameters))
