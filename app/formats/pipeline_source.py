"""Finds the pipelines in the source of a Python file, without running it.

A node must not run what a user wrote, and a client may lack the packages that the file imports.
"""

from __future__ import annotations

import ast
import warnings
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple, NoReturn

from engine.core import limits
from engine.core.errors import InvalidDocument, Problem

PIPELINE_SUFFIX: Final = ".py"
MARKERS: Final = ("chronos_client", "Pipeline")
"""Every file with a pipeline contains these words."""
_MODULES: Final = ("chronos_client", "chronos_client.pipeline")
_REFERENCES: Final = ("after", "each")
_MUTATING_METHODS: Final = (
    *("append", "extend", "insert", "remove", "sort", "reverse"),
    *("update", "setdefault", "pop", "popitem", "clear"),
)
_LITERAL_HINT: Final = "write a literal, or a constant that this file sets once at its top level"
_TOP_LEVEL_HINT: Final = "put @PIPELINE.step above a function at the top level of this file"
_PIPELINE_HINT: Final = (
    "at its top level, import Pipeline from chronos_client, and write NAME = Pipeline(...)"
)

Function = ast.FunctionDef | ast.AsyncFunctionDef


class StepSource(NamedTuple):
    """A step's function. `parameters` says for each name whether it has a default."""

    name: str
    line: int
    description: str
    parameters: dict[str, bool]
    options: dict[str, Any]


@dataclass(slots=True)
class PipelineSource:
    """A call of `Pipeline`, and the functions that its `step` decorates."""

    name: str
    line: int
    options: dict[str, Any]
    steps: dict[str, StepSource] = field(default_factory=dict)


def has_markers(data: bytes) -> bool:
    """Return whether a Python file may have a pipeline."""
    return all(marker.encode() in data for marker in MARKERS)


def find_pipelines(text: str, file: str) -> list[PipelineSource]:
    """Return the pipelines at the top level of a file.

    Raises:
        InvalidDocument: a pipeline or step cannot be understood without running the file.
    """
    limits.PIPELINE_SOURCE.check(len(text), file)
    try:
        with warnings.catch_warnings(action="ignore"):  # the run reports those
            module = ast.parse(text, file)
    except SyntaxError as error:
        refuse(file, error.lineno or 1, f"is not valid Python: {error.msg}")
    except ValueError, RecursionError, MemoryError:
        refuse(file, 1, "is not valid Python, or is nested too deeply")
    return _Reader(module, file).read()


def refuse(file: str, line: int, reason: str, hint: str = "") -> NoReturn:
    """Raise the error for a line of a pipeline's file."""
    raise InvalidDocument([Problem(f"{file}, line {line}", reason, hint)]) from None


class _Reader:
    """Reads the top-level statements of one module."""

    def __init__(self, module: ast.Module, file: str):
        self._module, self._file = module, file
        self._pipelines: dict[str, PipelineSource] = {}
        self._understood: set[ast.AST] = set()
        self._class_names = {*_class_names(module)}
        self._constants = _constants(module)

    def read(self) -> list[PipelineSource]:
        for statement in self._module.body:
            if isinstance(statement, Function):
                self._read_function(statement)
            for variable, value in _assignment(statement):
                if isinstance(value, ast.Call) and _dotted_name(value.func) in self._class_names:
                    self._read_pipeline(variable, value)
        for node in ast.walk(self._module) if self._pipelines else ():
            is_missed = node not in self._understood and self._pipeline_of(node)
            if is_missed and isinstance(node, ast.Attribute):
                refuse(self._file, node.lineno, "this step would be missed", _TOP_LEVEL_HINT)
        # Otherwise, Git sync would take such a file for plain code, and delete its pipeline.
        for decorator in _module_level_decorators(self._module):
            target = decorator.func if isinstance(decorator, ast.Call) else decorator
            is_step = isinstance(target, ast.Attribute) and target.attr == "step"
            if is_step and target not in self._understood:
                reason = f"{_dotted_name(target)} belongs to no pipeline of this file"
                refuse(self._file, target.lineno, reason, _PIPELINE_HINT)
        return [*self._pipelines.values()]

    def _pipeline_of(self, node: ast.AST) -> PipelineSource | None:
        """Return the pipeline of an expression such as `sales.step`."""
        if isinstance(node, ast.Attribute) and node.attr == "step":
            return self._pipelines.get(_dotted_name(node.value))
        return None

    def _read_pipeline(self, variable: str, call: ast.Call) -> None:
        options = self._options(call)
        names = [*map(self._literal, call.args), *filter(None, [options.pop("name", None)])]
        if len(names) != 1 or not isinstance(names[0], str):
            hint = 'write Pipeline("sales", schedule=...)'
            refuse(self._file, call.lineno, "a pipeline needs one name", hint)
        if variable in self._pipelines or names[0] in (p.name for p in self._pipelines.values()):
            refuse(self._file, call.lineno, "an earlier pipeline has the same name or variable")
        self._pipelines[variable] = PipelineSource(names[0], call.lineno, options)

    def _read_function(self, function: Function) -> None:
        name, line, arguments = function.name, function.lineno, function.args
        if name in self._pipelines:
            refuse(self._file, line, f"{name} replaces the pipeline's variable", "rename one")
        is_below_other = False
        for decorator in function.decorator_list:
            call = decorator if isinstance(decorator, ast.Call) else None
            target = call.func if call else decorator
            if (pipeline := self._pipeline_of(target)) is None:
                is_below_other = True
                continue
            # Decorators apply from the bottom up, so `.step` would register the undecorated
            # function.
            if is_below_other:
                reason = f"a run would skip the decorators above .step of {name}"
                refuse(self._file, line, reason, "put .step first")
            self._understood.add(target)
            if name in pipeline.steps:
                refuse(self._file, line, f"the step {name} is defined twice", "rename one")
            if arguments.vararg or arguments.kwarg or arguments.posonlyargs or (call and call.args):
                refuse(self._file, line, f"{name} has unnamed parameters or settings", "name each")
            # Each parameter is mapped to whether it has a default value.
            required = len(arguments.args) - len(arguments.defaults)
            parameters = {each.arg: index >= required for index, each in enumerate(arguments.args)}
            for each, default in zip(arguments.kwonlyargs, arguments.kw_defaults, strict=True):
                parameters[each.arg] = default is not None
            description = " ".join((ast.get_docstring(function) or "").split("\n\n")[0].split())
            options = self._options(call) if call else {}
            pipeline.steps[name] = StepSource(name, line, description, parameters, options)

    def _options(self, call: ast.Call) -> dict[str, Any]:
        options: dict[str, Any] = {}
        for keyword in call.keywords:
            if keyword.arg in _REFERENCES:
                options[keyword.arg] = self._step_names(keyword.value)
            elif keyword.arg:
                options[keyword.arg] = self._literal(keyword.value)
            elif isinstance(shared := self._literal(keyword.value), dict):  # as in **DEFAULTS
                options |= shared
            else:
                refuse(self._file, keyword.lineno, "** needs a dict", _LITERAL_HINT)
        return options

    def _step_names(self, node: ast.expr) -> Any:
        if isinstance(node, ast.List | ast.Tuple):
            return [*map(self._step_names, node.elts)]
        is_function = isinstance(node, ast.Name) and node.id not in self._constants
        return _dotted_name(node) if is_function else self._literal(node)

    def _literal(self, node: ast.expr, *, may_be_constant: bool = True) -> Any:
        """Return the JSON value of an expression. A constant cannot refer to another."""
        if isinstance(node, ast.Name) and node.id in self._constants and may_be_constant:
            return self._literal(self._constants[node.id], may_be_constant=False)
        if isinstance(node, ast.List | ast.Tuple):
            return [self._literal(each, may_be_constant=may_be_constant) for each in node.elts]
        # A key of None stands for `**other`, which is not a literal.
        if isinstance(node, ast.Dict) and None not in node.keys:
            keys, values = (
                [self._literal(each, may_be_constant=may_be_constant) for each in part if each]
                for part in (node.keys, node.values)
            )
            if all(isinstance(key, str) for key in keys):
                return dict(zip(keys, values, strict=True))
        match node:
            case ast.Constant(value=str() | int() | float() | None as value):
                return value
            case ast.UnaryOp(op=ast.USub(), operand=ast.Constant(value=int() | float() as number)):
                return -number
        shown = ast.unparse(node)[:60]
        refuse(self._file, node.lineno, f"{shown} is unknown until the file runs", _LITERAL_HINT)


def _module_level_decorators(node: ast.AST) -> Iterator[ast.expr]:
    """Yield the decorators of the functions that are inside no other function and no class."""
    for child in ast.iter_child_nodes(node):
        if isinstance(child, Function):
            yield from child.decorator_list
        elif not isinstance(child, ast.ClassDef | ast.expr):
            yield from _module_level_decorators(child)


def _class_names(module: ast.Module) -> Iterator[str]:
    """Yield the names by which a module refers to the SDK's `Pipeline`, and not scikit-learn's."""
    for statement in module.body:
        if isinstance(statement, ast.ImportFrom) and statement.module in _MODULES:
            imported = (each for each in statement.names if each.name in ("Pipeline", "*"))
            yield from (each.asname or "Pipeline" for each in imported)
        elif isinstance(statement, ast.Import):
            imported = (each for each in statement.names if each.name in _MODULES)
            yield from (f"{each.asname or each.name}.Pipeline" for each in imported)


def _constants(module: ast.Module) -> dict[str, ast.expr]:
    """Return the top-level variables that nothing in the file changes after their assignment."""
    stored = Counter(map(_changed_variable, ast.walk(module)))
    return {
        name: value
        for statement in module.body
        for name, value in _assignment(statement)
        if stored[name] == 1
    }


def _changed_variable(node: ast.AST) -> str:
    """Return the variable that a node assigns, or whose list or dict it changes, or ""."""
    is_store = isinstance(getattr(node, "ctx", None), ast.Store | ast.Del)
    if not (is_store or (isinstance(node, ast.Attribute) and node.attr in _MUTATING_METHODS)):
        return ""
    while isinstance(node, ast.Subscript | ast.Attribute):
        node = node.value
    return node.id if isinstance(node, ast.Name) else ""


def _assignment(statement: ast.stmt) -> list[tuple[str, ast.expr]]:
    """Return the variable and the value of a simple assignment, or nothing for other statements."""
    match statement:
        case ast.Assign(targets=[ast.Name(id=name)], value=value):
            return [(name, value)]
        case ast.AnnAssign(target=ast.Name(id=name), value=ast.expr() as value):
            return [(name, value)]
    return []


def _dotted_name(node: ast.expr) -> str:
    match node:
        case ast.Name(id=name):
            return name
        case ast.Attribute(value=ast.Name(id=owner), attr=name):
            return f"{owner}.{name}"
    return ""
