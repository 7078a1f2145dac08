"""Report definitions: saved queries and views of runs, in a grid."""

from __future__ import annotations

from typing import Annotated, Any, Final, Literal, Self

from pydantic import Field, model_validator

from engine.core import limits
from engine.model.kinds import Spec, kind
from engine.model.kinds.query import PERMISSIONS, Title
from engine.model.parameter import Given
from engine.model.run_view import RunView
from engine.model.validation.checked import Checked, Description

PERIOD: Final = r"^([1-9][0-9]{0,2}[mhd]|(previous-)?(week|month|year)|previous-quarter)?$"


class PinnedFile(Checked):
    """A file of a job's latest successful result."""

    job: Annotated[str, Field(min_length=1, max_length=300)]
    """The job or workflow: a name in the report's namespace, or namespace/name."""
    name: Annotated[str, Field(min_length=1, max_length=1_000)]
    """The file's name. With the wildcards * and ?, the first match is shown."""
    rows: Annotated[int, Field(ge=1, le=1_000)] = 20
    """The number of rows shown, if the file is a table."""


class ReportPart(Checked):
    """A saved query, a view of runs or a job's file in a report.

    Consecutive queries with the same title and without a size share a section.
    """

    query: Annotated[str, Field(pattern=r"^([A-Za-z0-9][A-Za-z0-9._-]{0,127})?$")]
    """A saved query in the report's namespace, or a built-in one. Empty for a view or a file."""
    view: RunView | None = None
    """A chart from the Explore page, instead of a query."""
    file: PinnedFile | None = None
    """A job's latest file, instead of a query."""
    parameters: dict[str, Given] = Field({})
    """Values for the query's parameters."""
    show: Literal["all", "table", "chart", "figures", "number"] = "all"
    """The display. `figures` turns the first row into headline figures. `number` is a tile with
    a query's first value, or with a view's measure over the whole period."""
    title: Title = ""
    text: Annotated[Description, Field(description="A paragraph below the title.")] = ""
    table: Annotated[str, Field(pattern=r"^[A-Za-z0-9._-]{0,128}$")] = ""
    """The table's name in exports. Defaults to the query's name."""
    limit: Annotated[int, Field(ge=1, le=limits.SQL_ROWS.maximum)] = 1_000
    """The number of rows shown. Workbooks, CSV and Parquet have all."""
    leading: bool = False
    """Whether readers see it before the others. JSON keeps the listed order."""
    width: Annotated[int | None, Field(ge=4, le=12)] = None
    """The tile's width, in a grid of 12 columns."""
    height: Annotated[int | None, Field(ge=160, le=800)] = None
    """The height of its chart, in pixels."""
    ignores_period: bool = False
    """Whether a query's tile reads all dates, instead of only the rows of the report's period."""

    @property
    def is_tile(self) -> bool:
        """Whether the part has a section of its own, which also shows its errors."""
        return bool(self.view or self.file or self.width or self.height or self.show == "number")

    @model_validator(mode="after")
    def _check_options(self) -> Self:
        if sum(map(bool, (self.query, self.view, self.file))) != 1:
            raise ValueError("needs either a query or a view or a file")
        if self.file and (self.parameters or self.show != "all"):
            raise ValueError("a file has no parameters, and its type decides how it is shown")
        if self.view and (self.parameters or self.show not in ("all", "chart", "number")):
            raise ValueError("a view is shown as a chart or a number, and has no parameters")
        if self.ignores_period and not self.query:
            raise ValueError("only a query can ignore the period")
        if self.is_tile and self.show == "figures":
            raise ValueError("headline figures have no width or height")
        return self

    @model_validator(mode="before")
    @classmethod
    def _from_name(cls, given: Any) -> Any:
        if isinstance(given, dict) and given.keys() & {"view", "file"}:
            return {"query": ""} | given  # released clients read it from every part
        return {"query": given} if isinstance(given, str) else given


@kind("report", plural="report_definitions", permissions=PERMISSIONS)
class ReportSpec(Spec):
    """A grid of saved queries and charts of runs, which can be exported and scheduled."""

    queries: Annotated[tuple[ReportPart, ...], Field(min_length=1, max_length=30)]
    """The report's parts, in order."""
    title: Title = ""
    description: Description = ""
    period: Annotated[str, Field(pattern=PERIOD)] = ""
    """The period with which the console opens it, such as 30d, month or previous-month."""
    whole_days: bool = False
    """Whether the default period, and scheduled weeks, end at midnight."""
