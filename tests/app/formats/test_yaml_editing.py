"""Tests for setting and removing nested YAML values while preserving the rest."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from app.formats.document import write_yaml
from app.formats.yaml_editing import YamlPath, with_values, without_values
from app.formats.yaml_fields import read_object
from engine.core.errors import InvalidDocument

TEXT = """\
# all of it
nodes:  # the steps
  a: {type: http}   # first

  # the second
  b:
    type: sql
    note: |
      two
      lines
edges:
  - a -> b  # why
none:
"""
KEYS = st.sampled_from(["a", "x y", "on", "é", "k:v"])
VALUES = st.recursive(
    st.sampled_from([None, True, 1, "", "x, y", "12:30", "a: b", "# no", "two\nlines", "{b}"]),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(KEYS, inner, max_size=3),
    max_leaves=12,
)


@pytest.mark.parametrize(
    ("place", "value", "old", "new"),
    [
        (("nodes", "a", "at"), {"x": 1}, "{type: http}", "{type: http, at: {x: 1}}"),
        (("nodes", "a", "type"), "a, b", "type: http", "type: 'a, b'"),
        (("nodes", "b", "type"), "job", "type: sql", "type: job"),
        (("nodes", "b", "note"), "one", "|\n      two\n      lines", "one"),
        (
            ("nodes", "c"),
            {"type": "job"},
            "      lines\n",
            "      lines\n  c: {type: job}\n",
        ),
        (("edges", 1), {"from": "b"}, "# why\n", "# why\n  - {from: b}\n"),
        (("none", "c", "x"), 1, "none:\n", "none:\n  c: {x: 1}\n"),
        (("more", 0), 1, "none:\n", "none:\nmore: [1]\n"),
    ],
)
def test_value_is_set_at_its_path(place: YamlPath, value: Any, old: str, new: str) -> None:
    assert with_values(TEXT, {place: value}) == TEXT.replace(old, new)


@pytest.mark.parametrize(
    ("place", "old", "new"),
    [
        (("nodes", "a"), "  a: {type: http}   # first\n", ""),
        (("nodes", "b", "note"), "    note: |\n      two\n      lines\n", ""),
        (("nodes", "a", "type"), "{type: http}", "{}"),
        (("edges", 0), "edges:\n  - a -> b  # why\n", "edges: []\n"),
    ],
)
def test_value_is_removed(place: YamlPath, old: str, new: str) -> None:
    assert without_values(TEXT, [place]) == TEXT.replace(old, new)


def _paths(value: Any, way: YamlPath = ()) -> Iterator[tuple[YamlPath, Any]]:
    inner = value.items() if isinstance(value, dict) else enumerate(value)
    for key, child in inner:
        yield (*way, key), child
        if isinstance(child, dict | list):
            yield from _paths(child, (*way, key))


@given(st.data(), st.dictionaries(KEYS, VALUES, min_size=1, max_size=4), VALUES)
def test_every_path_can_be_edited(data: st.DataObject, document: Any, value: Any) -> None:
    text = write_yaml(document, flow=data.draw(st.sampled_from([False, None])), width=30)
    text = f"# first\n{text}# last\n"
    path, old = data.draw(st.sampled_from(list(_paths(document))))
    if isinstance(old, dict | list):
        path = (*path, len(old) if isinstance(old, list) else "new")
    edited = with_values(text, {path: value})  # also verifies the parsed result
    assert edited.startswith("# first\n")
    assert edited.endswith("# last\n")
    assume(len(path) > 1 or len(document) > 1)
    back = without_values(edited, [path])
    assert "# last\n" in back
    assert read_object(back) != read_object(edited)


def test_value_cannot_be_edited_through_an_alias() -> None:
    text = "a: &one {x: 1}\nb: *one\n"
    with pytest.raises(InvalidDocument, match="alias"):
        with_values(text, {("b", "y"): 2})
    assert with_values(text, {("c",): 2}) == f"{text}c: 2\n"
