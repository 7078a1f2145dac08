"""Reads the docstrings that follow the fields of a pydantic model or a typed dictionary.

Pydantic's `use_attribute_docstrings` skips inherited fields, and parses source files whenever it
builds a validator. This module reads them only for JSON Schemas and generated API models.
"""

from __future__ import annotations

import ast
import inspect
import sys
from functools import cache
from itertools import pairwise
from typing import Any, is_typeddict


def describe_fields(schema: dict[str, Any], model: Any) -> None:
    """Add field docstrings to a pydantic model's JSON Schema. Use it as `json_schema_extra`."""
    docstrings, properties = field_docstrings(model), schema.get("properties", {})
    for name, field in model.model_fields.items():
        key = field.alias or name
        if docstrings.get(name) and key in properties:
            properties[key].setdefault("description", docstrings[name])


def field_docstrings(model: Any) -> dict[str, str]:
    """Return the docstring of each own or inherited field on one line, or "" if it has none."""
    docstrings: dict[str, str] = {}
    if is_typeddict(model):
        bases = [*filter(is_typeddict, model.__orig_bases__)]
    else:  # the first base takes precedence
        bases = [base for base in reversed(model.__bases__) if getattr(base, "model_fields", None)]
    for base in bases:
        docstrings |= field_docstrings(base)
    return docstrings | _docstrings_by_class(model.__module__).get(model.__name__, {})


@cache
def _docstrings_by_class(module: str) -> dict[str, dict[str, str]]:
    try:
        tree = ast.parse(inspect.getsource(sys.modules[module]))
    except KeyError, OSError, TypeError:  # an extension may be installed without its source
        return {}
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
