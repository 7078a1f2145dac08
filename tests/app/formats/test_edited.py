"""Fields set in YAML, with all else as it was written."""

from __future__ import annotations

from typing import Any

import pytest
from hypothesis import given, settings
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
def test_all_else_stays_as_it_was_written(name: str, value: Any, old: str, new: str) -> None:
    assert with_field(TEXT, name, value) == TEXT.replace(old, new)


@settings(max_examples=150, deadline=None)
@given(st.dictionaries(KEYS, VALUES, max_size=4), KEYS, VALUES, st.booleans())
def test_the_text_says_what_was_set(
    document: dict[str, Any], name: str, value: Any, is_commented: bool
) -> None:
    text = write_yaml(document)
    if is_commented:
        text = f"# first\n{text}\n# last\n"
    read = read_object(text)
    wanted = read | {name: value}
    if value is None:
        del wanted[name]
    assert read_object(with_field(text, name, value)) == read_object(write_yaml(wanted))


def test_what_is_no_object_is_refused() -> None:
    for text in ("- a", "a: 1\n---\nb: 2", "a: ["):
        with pytest.raises(InvalidDocument):
            with_field(text, "a", 1)
