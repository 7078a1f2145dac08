"""Saved queries: named SQL with its parameters, and how to show its result."""

from __future__ import annotations

from collections.abc import Mapping
from operator import not_
from typing import Annotated, Any, Final, Literal

from pydantic import Field, field_validator, model_validator

from engine.core import limits
from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.job import Document
from engine.model.kinds import Spec, kind
from engine.model.parameter import (
    Given,
    ParameterType,
    infer_parameter_type,
    names_in,
    validate_parameter,
)
from engine.model.validation.checked import Checked, Description

PERMISSIONS: Final = {
    "read": "execution:read",
    "create": "query:update",
    "update": "query:update",
    "delete": "query:delete",
}
"""The permissions for saved queries and for reports."""
Title = Annotated[str, Field(max_length=2_000, description="The heading that readers see.")]
ChartKind = Literal["", "line", "bar", "point", "area", "grouped_bar", "histogram", "none"]


def _without_empty(document: Any, *lower_case: str) -> Any:
    """Drop a document's null and empty fields, and ignore the letter case of some others."""
    if not isinstance(document, Mapping):
        return document
    return {
        name: value.strip().lower() if name in lower_case and isinstance(value, str) else value
        for name, value in document.items()
        if name == "default" or value not in (None, "")
    }


class QueryParameter(Checked):
    """A `$name` parameter of a saved query. It is required unless it has a default."""

    name: str
    """The parameter's name, without the dollar sign."""
    type: Literal["text", "integer", "double", "boolean", "timestamp", "date"]
    """The type of its values. Defaults to that of `default`."""
    default: Given = None
    """The value to use if none is given."""
    description: Description = ""

    @model_validator(mode="before")
    @classmethod
    def _infer_type(cls, given: Any) -> Any:
        given = _without_empty(given, "name", "type")
        if not isinstance(given, dict) or not isinstance(default := given.get("default"), Given):
            return given
        return {"type": infer_parameter_type(default).value} | given


class QueryChart(Checked):
    """How to chart a query's result. Columns that are left out are chosen from the result."""

    kind: ChartKind = ""
    """The type of chart."""
    x: str = ""
    """The column on the x axis. If it is set, `color` has no default."""
    y: str = ""
    """The column on the y axis, or several as `a,b`."""
    color: str = ""
    """The column whose values name the series."""
    panels: Annotated[str, Field(exclude_if=not_)] = ""
    """The column whose values each get a chart."""
    aggregate: Annotated[
        Literal["", "count", "total", "mean", "median", "p95", "min", "max"], Field(exclude_if=not_)
    ] = ""
    """How to combine a series' rows with the same x."""

    @model_validator(mode="before")
    @classmethod
    def _normalize(cls, given: Any) -> Any:
        return _without_empty(given, "kind")


class QueryColumn(Checked):
    """How a report shows one column of a query's result."""

    name: str
    """The column's name in the result."""
    title: Title = ""
    unit: Literal["", "text", "count", "share", "ms", "number", "money", "time", "summary"] = ""
    """How values are formatted. A `summary` goes to the top of the report."""
    note: Annotated[
        Description,
        Field(description="For a headline figure, a remark or the column that holds one."),
    ] = ""


@kind("query", plural="queries", permissions=PERMISSIONS)
class QuerySpec(Spec):
    """A saved SQL query, which can be run, downloaded, scheduled and included in reports."""

    sql: Annotated[str, Field(max_length=limits.SQL_LENGTH.maximum)]
    """One read-only SQL statement."""
    title: Title = ""
    description: Description = ""
    parameters: tuple[QueryParameter, ...] = ()
    """The types and defaults of its parameters."""
    chart: QueryChart | None = None
    """The chart of its result. It needs a `kind`."""
    columns: tuple[QueryColumn, ...] = ()
    """The titles and units of columns in reports."""

    @model_validator(mode="before")
    @classmethod
    def _drop_read_only(cls, given: Any) -> Any:
        if not isinstance(given, Mapping):
            return given
        return {name: value for name, value in given.items() if name not in ("owner", "built_in")}

    @field_validator("sql")
    @classmethod
    def _check_sql(cls, sql: str) -> str:
        for problem in sql_field_problems({"sql": sql}):
            raise ValueError(problem.reason)
        return sql

    def new_problems(self) -> list[Problem]:
        """Return the parameters that the SQL does not have, or whose defaults are invalid."""
        problems, unused = [], names_in(self.sql)
        hint = "one of " + (", ".join(unused) or "none: the statement has no parameters")
        for index, parameter in enumerate(self.parameters):
            if parameter.name not in unused:
                reason = f"{parameter.name[:60]!r} appears twice, or not in the statement as $name"
                problems.append(Problem(f"parameters[{index}].name", reason, hint))
                continue
            unused.remove(parameter.name)
            try:
                validate_parameter(parameter.name, parameter.default, ParameterType(parameter.type))
            except InvalidDocument as error:
                problems += error.problems
        return problems

    def values(self, arguments: Mapping[str, Any]) -> Document:
        """Return the values to bind: the caller's, plus defaults for the rest."""
        types = {parameter.name: parameter.type for parameter in self.parameters}
        values = {p.name: p.default for p in self.parameters if p.default is not None}
        values |= {name.lower(): value for name, value in arguments.items()}
        return {
            name: {"type": types[name], "value": value}
            if name in types and not isinstance(value, dict)
            else value
            for name, value in values.items()
        }


def sql_field_problems(document: Document) -> list[Problem]:
    """Return the problems in a request's `sql` field that can be found without DuckDB."""
    sql = document.get("sql")
    if not isinstance(sql, str) or not sql.strip():
        reason = "is not a statement" if "sql" in document else "is missing"
        return [Problem("sql", reason, "SELECT status, count(*) FROM runs GROUP BY 1")]
    if len(sql.encode(errors="replace")) > limits.SQL_LENGTH.maximum:
        reason = f"the statement is longer than {limits.SQL_LENGTH.maximum} bytes"
        return [Problem("sql", reason, "shorten the statement")]
    if "\x00" in sql:
        return [Problem("sql", "the statement contains a NUL character", "remove it")]
    return []
