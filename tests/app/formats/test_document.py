from __future__ import annotations

import json
from typing import Any

import pytest
import yaml
from hypothesis import given
from hypothesis import strategies as st

from app.formats.document import parse, parse_json, write_yaml
from engine.core.errors import InvalidDocument

BOMB = "a0: &a0 [x, x, x, x, x, x, x, x, x]\n" + "".join(
    f"a{n}: &a{n} [{', '.join([f'*a{n - 1}'] * 9)}]\n" for n in range(1, 9)
)
VALUES = st.recursive(
    st.none() | st.booleans() | st.integers() | st.text(st.characters(codec="utf-8")),
    lambda inner: st.lists(inner) | st.dictionaries(st.text(st.characters(codec="utf-8")), inner),
    max_leaves=12,
)


@pytest.mark.parametrize(
    ("text", "word"),
    [
        ("a: 1\nb: 2\na: 3", r"x:3: the key 'a' appears twice"),
        ("a: {b: 1, b: 2}", r"x:1: the key 'b' appears twice"),
        ('{"a": 1,\n"a": 2}', r"x:2: the key 'a' appears twice"),
        ("1: a\n'1': b", r"x:2: the key '1' appears twice"),
        (BOMB, r"x:6: an alias expands to more than"),
        ("a: &a [*a]", "contains itself"),
        ("a: @daily", r"x:1: .*quote text that begins with @"),
        ("a: */5 * * * *", r"x:1: .*quote text that begins with \*"),
        ("url: {{url}}", r"x:1: .*quote a placeholder"),
        ("a:\n\tb: 1", r"x:2: .*not with tabs"),
        ('{"a": ', "x:1: is not JSON"),
        ("token: “abc”", "x:1: the value of 'token' is in typographic quotes"),
        ("tags: {team: ‘data’}", "typographic quotes"),
        ("a: 1\nb:\u00a02\nc: 3", "x:3: .*no-break space"),
        ("```yaml\na: 1\n```", "leave out lines of ```"),
        (r'{"a": "\ud83d"}', "half a character"),
        pytest.param("[" * 500_000, "too deeply", id="nested"),
        ('{"a": 1, // one\n"b": 2}', "x:1: is not JSON: .*leave out comments"),
        ('{"a": 1 /* one */, "b": 2}', "x:1: is not JSON: .*leave out comments"),
        (r'{"a": "C:\apps"}', "x:1: is not JSON: .*for a backslash"),
        (r'a: "C:\jobs"', "x:1: is not YAML: .*for a backslash"),
        ('{"a": "one\ntwo"}', "x:1: is not JSON: .*for a line break"),
        ('// one\n{"a": 1}', "leave out comments"),
        ("a: !!python/object:os.system {}", "is not YAML"),
    ],
)
def test_pitfalls_and_syntax_errors_are_rejected_with_their_line(text: str, word: str) -> None:
    with pytest.raises(InvalidDocument, match=word):
        parse(text, "x")


def test_ambiguous_scalars_are_read_as_users_intend() -> None:
    text = "at: 12:30\ncode: 0123\non: yes\nday: 2026-12-24\nminute: 05\nmany: 1_000\n1: one\n"
    text += "in: NO\ncall: +4989\nmost: .inf"
    (read,) = parse(text, "x")
    assert read == {
        "at": "12:30",
        "code": "0123",
        "on": True,
        "day": "2026-12-24",
        "minute": 5,
        "many": 1000,
        "1": "one",
        "in": "NO",
        "call": "+4989",
        "most": ".inf",
    }


def test_aliases_and_merges_of_sane_size_are_read() -> None:
    text = "base: &b {x: 1, y: 1}\none: {<<: *b, y: 2}\ntwo: *b"
    assert parse(text, "x")[0]["one"] == {"x": 1, "y": 2}
    with pytest.raises(InvalidDocument, match="an alias is not allowed"):
        parse(text, "x", aliases=False)


def test_json_is_read_as_json() -> None:
    assert parse(r'{"a": "Rakete \ud83d\ude80"}', "x") == [{"a": "Rakete 🚀"}]
    assert parse('{"a": 1}\n{"a": 2}\n', "x") == [{"a": 1}, {"a": 2}]
    assert parse('{"a": 1,}', "x") == [{"a": 1}]
    with pytest.raises(InvalidDocument, match="holds 2 values"):
        parse_json("1 2", "x")
    with pytest.raises(InvalidDocument, match="is empty"):
        parse_json("\n", "x")


@given(VALUES)
def test_json_is_parsed_like_the_standard_library_does(value: Any) -> None:
    assert parse(json.dumps([value]), "x") == [json.loads(json.dumps([value]))]


@given(VALUES)
def test_written_yaml_round_trips(value: Any) -> None:
    assert parse(write_yaml({"a": value}), "x") == [{"a": value}]


@given(st.text(st.sampled_from("ab:- \n\t{}[]\"'&*!|>#%@,?0é"), max_size=40))
def test_arbitrary_text_is_parsed_or_rejected_without_crashing(text: str) -> None:
    try:
        read = parse(text, "x")
    except InvalidDocument:
        return
    assert isinstance(read, list)
    yaml.safe_dump(read)


def test_typographic_quotes_in_free_text_are_preserved() -> None:
    text = 'description: “Ruhe” im „Werk“\ntitle: “Ruhe”\nbody: "“Ruhe”"\nsaid: er sagte “ja”'
    (read,) = parse(text, "x")
    assert list(read.values()) == ["“Ruhe” im „Werk“", "“Ruhe”", "“Ruhe”", "er sagte “ja”"]
    assert parse("token: “abc”", "x", is_kept=True) == [{"token": "“abc”"}]
