"""Lists the small bugs (mutants) that can be planted in the functions of a module."""

from __future__ import annotations

import ast
import copy
import re
from collections.abc import Iterator
from dataclasses import dataclass

PAIRS = (
    (ast.Eq, ast.NotEq),
    (ast.Is, ast.IsNot),
    (ast.In, ast.NotIn),
    (ast.Lt, ast.LtE),
    (ast.Gt, ast.GtE),
    (ast.Add, ast.Sub),
)
SWAPS = dict(PAIRS) | {second: first for first, second in PAIRS}
LOG_CALL = re.compile(r"_?log(ger)?\.(debug|info|warning|error|exception|critical)")


@dataclass(frozen=True)
class Mutant:
    """The replacement of one expression or statement."""

    kind: str
    original: ast.expr | ast.stmt
    replacement: ast.expr | ast.stmt

    def __str__(self) -> str:
        before, after = ast.unparse(self.original), ast.unparse(self.replacement)
        return f"{self.original.lineno}: {self.kind}: `{before}` -> `{after}`"

    def plant(self, source: str) -> str:
        """Return the source of the module with this bug in it."""
        node, text = self.original, ast.unparse(self.replacement)
        if isinstance(node, ast.expr):
            text = f"({text})"
        lines = source.encode().splitlines(keepends=True)  # columns count bytes
        before = [*lines[: node.lineno - 1], lines[node.lineno - 1][: node.col_offset]]
        after = [lines[node.end_lineno - 1][node.end_col_offset :], *lines[node.end_lineno :]]
        return b"".join([*before, text.encode(), *after]).decode()


def find_mutants(node: ast.AST, *, in_function: bool = False) -> Iterator[Mutant]:
    """Yield every mutant of the function bodies under a node."""
    if _is_exempt(node):
        return
    if in_function:
        yield from _mutate(node)
    is_function = isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)
    for child in node.body if is_function else ast.iter_child_nodes(node):
        yield from find_mutants(child, in_function=in_function or is_function)


def _is_exempt(node: ast.AST) -> bool:
    """Return whether a node only asserts, logs, formats text or serves the type checker."""
    match node:
        case ast.Assert() | ast.JoinedStr() | ast.If(test=ast.Name(id="TYPE_CHECKING")):
            return True
        case ast.Expr(value=ast.Call(func=function)):
            return bool(LOG_CALL.fullmatch(ast.unparse(function)))
        case ast.If(body=body, orelse=otherwise):
            return all(map(_is_exempt, [*body, *otherwise]))
    return False


def _mutate(node: ast.AST) -> Iterator[Mutant]:
    match node:
        case ast.BoolOp(values=values):
            for dropped in values:
                others = [value for value in values if value is not dropped]
                yield Mutant("drop operand", node, _replace(node, values=others))
        case ast.If(test=test) | ast.IfExp(test=test) | ast.While(test=test):
            yield _negate(test)
        case ast.comprehension(ifs=tests):
            yield from map(_negate, tests)
        case ast.Compare(ops=operators):
            for index, operator in enumerate(operators):
                changed = [*operators[:index], SWAPS[type(operator)](), *operators[index + 1 :]]
                yield Mutant("change comparison", node, _replace(node, ops=changed))
        case ast.BinOp(op=operator) | ast.AugAssign(op=operator) if type(operator) in SWAPS:
            yield Mutant("swap + and -", node, _replace(node, op=SWAPS[type(operator)]()))
    if _has_effect(node):
        yield Mutant("delete statement", node, ast.Pass())


def _has_effect(node: ast.AST) -> bool:
    """Return whether a statement does more than bind a name, whose absence any run would show."""
    match node:
        case ast.Expr(value=value):
            return not isinstance(value, ast.Constant)
        case ast.Assign(targets=[ast.Tuple(elts=targets)]) | ast.Assign(targets=targets):
            return any(isinstance(target, ast.Attribute | ast.Subscript) for target in targets)
    return isinstance(node, ast.AugAssign | ast.Delete | ast.Raise)


def _negate(test: ast.expr) -> Mutant:
    return Mutant("negate condition", test, ast.UnaryOp(ast.Not(), test))


def _replace(node, **fields):
    changed = copy.copy(node)
    vars(changed).update(fields)
    return changed
