"""Parsing of saved query documents."""

from __future__ import annotations

import pytest

from engine.core.errors import InvalidDocument
from engine.model.kinds import KINDS

PLAIN = {"name": "late", "sql": "SELECT 1 AS n WHERE $days > 0"}


def test_a_null_field_counts_as_omitted() -> None:
    empty = dict.fromkeys(("title", "description", "parameters", "chart"))
    assert KINDS["query"].read(PLAIN | empty) == KINDS["query"].read(PLAIN)


def test_chart_kinds_and_parameter_types_are_case_insensitive() -> None:
    parameters = [{"name": "days", "type": "Integer", "default": 3}]
    query = KINDS["query"].read(PLAIN | {"chart": {"kind": "BAR"}, "parameters": parameters})
    assert (query.body["chart"]["kind"], query.body["parameters"][0]["type"]) == ("bar", "integer")
    with pytest.raises(InvalidDocument, match="did you mean bar"):
        KINDS["query"].read(PLAIN | {"chart": {"kind": "Bars"}})
