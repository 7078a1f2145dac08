"""Report definitions: lists of saved queries."""

from __future__ import annotations

from typing import Annotated, Any, Literal

from pydantic import Field, model_validator

from engine.core import limits
from engine.model.kinds import Spec, kind
from engine.model.kinds.query import PERMISSIONS, Title
from engine.model.parameter import Given
from engine.model.validation.checked import Checked, Description


class ReportPart(Checked):
    """One saved query in a report. Consecutive parts with the same title share a section."""

    query: Annotated[
        str,
        Field(
            pattern=r"^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$",
            description="A saved query in the report's namespace, or a built-in one.",
        ),
    ]
    parameters: Annotated[
        dict[str, Given], Field(description="Values for the query's parameters.")
    ] = Field({})
    show: Annotated[
        Literal["all", "table", "chart", "figures"],
        Field(description="The display. `figures` turns the first row into headline figures."),
    ] = "all"
    title: Title = ""
    text: Annotated[Description, Field(description="A paragraph below the title.")] = ""
    table: Annotated[
        str,
        Field(
            pattern=r"^[A-Za-z0-9._-]{0,128}$",
            description="The table's name in exports. Defaults to the query's name.",
        ),
    ] = ""
    limit: Annotated[
        int,
        Field(
            ge=1,
            le=limits.SQL_ROWS.maximum,
            description="The number of rows shown. Workbooks, CSV and Parquet have all.",
        ),
    ] = 1_000
    leading: Annotated[
        bool,
        Field(description="Whether readers see it before the others. JSON keeps the listed order."),
    ] = False

    @model_validator(mode="before")
    @classmethod
    def _from_name(cls, given: Any) -> Any:
        return {"query": given} if isinstance(given, str) else given


@kind("report", plural="report_definitions", permissions=PERMISSIONS)
class ReportSpec(Spec):
    """A list of saved queries that can be viewed as a dashboard, exported and scheduled."""

    queries: Annotated[
        tuple[ReportPart, ...],
        Field(min_length=1, max_length=30, description="The report's parts, in order."),
    ]
    title: Title = ""
    description: Description = ""
    whole_days: Annotated[
        bool,
        Field(description="Whether the default period, and scheduled weeks, end at midnight."),
    ] = False
