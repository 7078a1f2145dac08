"""Reads the docstrings that follow the fields of a typed dictionary.

Pydantic's `use_attribute_docstrings` skips inherited fields, and parses source files whenever it
builds a validator. This module is only used when a JSON Schema is generated.
"""

from __future__ import annotations

import ast
import inspect
import sys
from functools import cache
from itertools import pairwise
from typing import Any

from typing_extensions import is_typeddict


def field_docstrings(model: Any) -> dict[str, str]:
    """Return the docstring of each own or inherited field on one line, or "" if it has none."""
    docstrings: dict[str, str] = {}
    for base in filter(is_typeddict, model.__orig_bases__):
        docstrings |= field_docstrings(base)
    return docstrings | _docstrings_by_class(model.__module__).get(model.__name__, {})


@cache
def _docstrings_by_class(module: str) -> dict[str, dict[str, str]]:
    tree = ast.parse(inspect.getsource(sys.modules[module]))
    return {
        node.name: {
            ast.unparse(field.target): _docstring(following)
            for field, following in pairwise([*node.body, None])
            if isinstance(field, ast.AnnAssign)
        }
        for node in tree.body
        if isinstance(node, ast.ClassDef)
    }


def _docstring(statement: ast.stmt | None) -> str:
    match statement:
        case ast.Expr(ast.Constant(str(text))):
            return " ".join(text.split())
    return ""
