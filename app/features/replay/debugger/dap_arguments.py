"""Argument types of the Debug Adapter Protocol requests that the debugger handles."""

from __future__ import annotations

from typing import Annotated, Any

from msgspec import Meta, Struct

Count = Annotated[int, Meta(ge=0)]


class DapArguments(Struct, rename="camel", frozen=True):
    """Base class for the arguments of a debugger request. Unknown fields are ignored."""


class NoArguments(DapArguments, frozen=True):
    """Arguments of a debugger request that needs none."""


class InitializeArguments(DapArguments, frozen=True):
    """Arguments of `initialize`: the editor's line and column numbering and capabilities."""

    lines_start_at1: bool = True
    columns_start_at1: bool = True
    supports_variable_type: bool = False


class LaunchArguments(DapArguments, frozen=True):
    """Selects the run to debug: one by ID, a job's latest run, or the latest failure."""

    run: str = ""
    job: str = ""
    url: str = ""
    stop_on_entry: bool = False


class Source(DapArguments, frozen=True):
    """A source document, which an editor identifies by path or by reference number."""

    path: str | None = None
    name: str | None = None
    source_reference: int | None = None


class SourceArguments(DapArguments, frozen=True):
    """Arguments of a `source` request, which fetches a document's text."""

    source_reference: int = 0
    source: Source = Source()


class LineBreakpoint(DapArguments, frozen=True):
    """A breakpoint on a line of a job document."""

    line: int
    condition: str | None = None


class SetBreakpointsArguments(DapArguments, frozen=True):
    """Arguments of `setBreakpoints`: all breakpoints of one document."""

    source: Source
    breakpoints: list[LineBreakpoint] | None = None


class NamedBreakpoint(DapArguments, frozen=True):
    """A breakpoint on a type of step, or wherever an expression is true."""

    name: str
    condition: str | None = None


class NamedBreakpointsArguments(DapArguments, frozen=True):
    """Arguments of `setFunctionBreakpoints`: all named breakpoints."""

    breakpoints: list[NamedBreakpoint] = []


class ExceptionFilterArguments(DapArguments, frozen=True):
    """Arguments of `setExceptionBreakpoints`: which events count as exceptions."""

    filters: list[str] = []


class ThreadArguments(DapArguments, frozen=True):
    """Arguments of a request that steps through or inspects one thread."""

    thread_id: int
    start_frame: Count = 0
    levels: Count = 0


class FrameArguments(DapArguments, frozen=True):
    """Arguments of a request about one stack frame."""

    frame_id: int


class VariablesArguments(DapArguments, frozen=True):
    """Arguments of a `variables` request, which expands a structured value."""

    variables_reference: int
    filter: str = ""
    start: Count = 0
    count: Count = 0


class EvaluateArguments(DapArguments, frozen=True):
    """Arguments of an `evaluate` request: the expression and its frame."""

    expression: str
    frame_id: int | None = None
    context: str = ""


class GotoTargetsArguments(DapArguments, frozen=True):
    """Arguments of a `gotoTargets` request: the line that the user wants to jump to."""

    source: Source
    line: int


class GotoArguments(DapArguments, frozen=True):
    """Arguments of a `goto` request: one of the targets returned for a `GotoTargetsArguments`."""

    thread_id: int
    target_id: int


class RestartArguments(DapArguments, frozen=True):
    """Arguments of a `restart` request, including any changed launch configuration."""

    arguments: Any = None
