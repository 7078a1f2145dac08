"""Parsing of saved query documents."""

from __future__ import annotations

import pytest

from engine.core.errors import InvalidDocument
from engine.model.query_document import parse_query

PLAIN = {"name": "late", "sql": "SELECT 1 AS n WHERE $days > 0"}


def test_a_null_field_counts_as_omitted() -> None:
    empty = dict.fromkeys(("title", "description", "parameters", "chart"))
    assert parse_query(PLAIN | empty) == parse_query(PLAIN)


def test_chart_kinds_and_parameter_types_are_case_insensitive() -> None:
    parameters = [{"name": "days", "type": "Integer", "default": 3}]
    query = parse_query(PLAIN | {"chart": {"kind": "BAR"}, "parameters": parameters})
    assert (query.chart.kind, query.parameters[0].type) == ("bar", "integer")
    with pytest.raises(InvalidDocument, match="did you mean bar"):
        parse_query(PLAIN | {"chart": {"kind": "Bars"}})
