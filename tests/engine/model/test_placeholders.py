"""Named SQL parameters are recognized only where a value may appear."""

from __future__ import annotations

import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from engine.model.expressions.placeholders import for_mysql, for_postgresql

KNOWN = {"a", "day"}


@pytest.mark.parametrize(
    ("statement", "expected", "names"),
    [
        ("SELECT :a, :day, :a", "SELECT $1, $2, $1", ("a", "day")),
        (
            "SELECT :a::int, :b, x::a, y[1:a], y[b:a]",
            "SELECT $1::int, :b, x::a, y[1:a], y[b:a]",
            "a",
        ),
        ("SELECT ':a', 'it''s :a', \"x:a\", :a", "SELECT ':a', 'it''s :a', \"x:a\", $1", "a"),
        (r"SELECT 'c:\', :a, E'\':a', :a", r"SELECT 'c:\', $1, E'\':a', $1", "a"),
        ("SELECT 1 -- :a\n, :a", "SELECT 1 -- :a\n, $1", "a"),
        ("/* :a /* :a */ :a */ SELECT :a", "/* :a /* :a */ :a */ SELECT $1", "a"),
        ("DO $$ :a $x$ :a $$; :a $x$ :a $x$", "DO $$ :a $x$ :a $$; $1 $x$ :a $x$", "a"),
        ("SELECT data #> :a, 7 # :a", "SELECT data #> $1, 7 # $1", "a"),
        ("SELECT ':a", "SELECT ':a", ()),
        ("SELECT 1 /* :a", "SELECT 1 /* :a", ()),
        ("$$ :a", "$$ :a", ()),
    ],
)
def test_postgresql_uses_numbered_placeholders(statement: str, expected: str, names: str) -> None:
    assert for_postgresql(statement, KNOWN) == (expected, tuple(names))


@pytest.mark.parametrize(
    ("statement", "expected", "names"),
    [
        ("SELECT :a, :day, :a", "SELECT ?, ?, ?", ("a", "day", "a")),
        (r"SELECT 'it\'s :a', `x:a`, :a", r"SELECT 'it\'s :a', `x:a`, ?", "a"),
        ('SELECT ":a", @x := :a', 'SELECT ":a", @x := ?', "a"),
        ("SELECT 1 # :a\n, :a", "SELECT 1 # :a\n, ?", "a"),
        ("SELECT 5--:a", "SELECT 5--?", "a"),
        ("SELECT 5 -- :a", "SELECT 5 -- :a", ()),
        ("/* :a /* :a */ SELECT :a", "/* :a /* :a */ SELECT ?", "a"),
        ("SELECT '$$', :a, '$$'", "SELECT '$$', ?, '$$'", "a"),
    ],
)
def test_mysql_uses_question_marks(statement: str, expected: str, names: str) -> None:
    assert for_mysql(statement, KNOWN) == (expected, tuple(names))


SCRAPS = st.lists(
    st.sampled_from([*(":a", ":b", "$$", "$x$", "/*", "*/", "--", "\\", "\n"), *"'\"`# e:?"])
).map("".join)


@given(SCRAPS)
def test_nothing_but_parameters_is_changed(statement: str) -> None:
    text, names = for_postgresql(statement, {"a"})
    assert text.count("$1") == statement.count(":a") - text.count(":a")
    assert re.sub(r"\$1", ":a", text) == statement
    assert names == (("a",) if "$1" in text else ())
    text, names = for_mysql(statement, {"a"})
    assert len(text) == len(statement) - len(names)
    assert for_mysql(statement, ()) == for_postgresql(statement, ()) == (statement, ())


@pytest.mark.parametrize("scrap", ["$a$ ", "'", "/*", "$$ '", "E'\\", ":a", "''", '"\\'])
def test_pathological_statements_are_parsed_quickly(scrap: str) -> None:
    statement = scrap * (65_536 // len(scrap))  # quadratic time would take minutes
    assert for_postgresql(statement, {"a"}).text.replace("$1", ":a") == statement
    assert for_mysql(statement, {"a"}).text.replace("?", ":a") == statement
