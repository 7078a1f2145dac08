"""Tests for setting a field in YAML text while preserving the rest."""

from __future__ import annotations

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from app.formats.document import write_yaml
from app.formats.yaml_fields import read_object, with_field
from engine.core.errors import InvalidDocument

TEXT = """\
# who is on call
name: week   # the first
channels:
- ann  # until May
- bob

# how long
turn: "7d"
note: |
  two
  lines
"""
KEYS = st.sampled_from(["a", "turn", "on", "x-y"])
VALUES = st.recursive(
    st.none() | st.booleans() | st.integers(-9, 9) | st.text(st.characters(codec="utf-8")),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(KEYS, inner, max_size=3),
    max_leaves=5,
)


@pytest.mark.parametrize(
    ("name", "value", "old", "new"),
    [
        ("turn", "1d", 'turn: "7d"', "turn: 1d"),
        ("channels", ["eve"], "- ann  # until May\n- bob\n", "- eve\n"),
        ("name", ["a", "b"], "name: week   # the first", "name:\n- a\n- b\n# the first"),
        ("note", "one", "note: |\n  two\n  lines\n", "note: one\n"),
        ("turn", None, 'turn: "7d"\n', ""),
        ("more", 1, "  lines\n", "  lines\nmore: 1\n"),
    ],
)
def test_other_text_is_preserved(name: str, value: Any, old: str, new: str) -> None:
    assert with_field(TEXT, name, value) == TEXT.replace(old, new)


@given(st.dictionaries(KEYS, VALUES, max_size=4), KEYS, VALUES, st.booleans())
def test_edited_text_parses_to_the_new_value(
    document: dict[str, Any], name: str, value: Any, is_commented: bool
) -> None:
    text = write_yaml(document)
    if is_commented:
        text = f"# first\n{text}\n# last\n"
    read = read_object(text)
    expected = read | {name: value}
    if value is None:
        del expected[name]
    assert read_object(with_field(text, name, value)) == read_object(write_yaml(expected))


def test_non_object_is_rejected() -> None:
    for text in ("- a", "a: 1\n---\nb: 2", "a: ["):
        with pytest.raises(InvalidDocument):
            with_field(text, "a", 1)
