"""Evaluation of expressions, their limits and their error messages."""

import json
import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from engine.model.expressions.errors import ExpressionError
from engine.model.expressions.expression import (
    Work,
    check,
    evaluate,
    expressions_in,
    interpolate,
    json_pieces_of,
    url_pieces_of,
)

CONTEXT = {
    "inputs": {"day": "2026-01-31", "n": 3, "list": [1, 2]},
    "steps": {"count-rows": {"output": {"rows": 2**70}}},
}
plain = st.recursive(
    st.none() | st.booleans() | st.integers() | st.text(),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(), inner, max_size=3),
    max_leaves=5,
)


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("inputs.day", "2026-01-31"),
        ("inputs.list[1]", 2),
        ('steps["count-rows"].output.rows', 2**70),
        ("inputs.n > 2 && size(inputs.list) == 2", True),
        ("inputs.list.map(x, {'id': x})", [{"id": 1}, {"id": 2}]),
        ("timestamp(inputs.day + 'T00:00:00Z') + duration('1h')", "2026-01-31T01:00:00Z"),
        ("has(inputs.none)", False),
        ("['a', 'b'].join('-')", "a-b"),
    ],
)
def test_results_are_json_values(text, value):
    assert evaluate(text, CONTEXT) == value


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("inputs.week", "inputs has no week"),
        ("inputs.list[7]", "inputs.list has no 7"),
        ("inputs.day.first", "inputs.day has no first"),
        ("event.type", "there is no event here"),
        ("inputs.n / 0", "divide by zero"),
        ("inputs.n +", "syntax error"),
        ("secrets.key", "undeclared reference to 'secrets.key'"),
        ("", "is empty"),
        ("1" + " + 1" * 3_000, "10,000 characters"),
        ("(" * 400 + "1" + ")" * 400, "recursion limit"),
    ],
)
def test_an_error_is_one_line_that_names_the_cause(text, reason):
    with pytest.raises(ExpressionError, match=re.escape(reason)) as caught:
        evaluate(text, CONTEXT)
    assert "\n" not in str(caught.value)


def test_an_expression_can_be_checked_without_values():
    check("steps.any.output.rows")
    check("event.data.size > 10")
    with pytest.raises(ExpressionError, match="syntax error"):
        check("event.data.size >")


def test_checking_does_not_infer_types_that_double_with_each_loop():
    check("[1]" + ".map(a, {a: a})" * 14 + "[0].size() > 0")
    check("[1].map(a, {a: a}).all(b, b == 'not a map')")
    with pytest.raises(ExpressionError, match="undeclared reference to 'evnt"):
        check("event.data.rows.exists(row, row == evnt.id)")


def test_a_loop_is_limited_by_its_iterations():
    assert evaluate("item.exists(n, n == 1199)", {"item": [*range(1_200)]}) is True
    with pytest.raises(ExpressionError, match="limit of 9,999 iterations"):
        evaluate("item.all(a, item.all(b, a + b >= 0))", {"item": [*range(900)]})


@pytest.mark.parametrize("item", ["a" * 100, ["a" * 100]])
def test_the_values_of_a_step_are_limited_together(item, set_limit):
    set_limit("EXPRESSION_RESULTS", 1_000)
    with Work("a"), pytest.raises(ExpressionError, match="all values of a step"):
        interpolate("${{ item }}" * 11, {"item": item})


def test_a_large_value_is_passed_on_whole():
    rows = list(range(200_000))
    assert evaluate("steps.list.output", {"steps": {"list": {"output": rows}}}) is rows


def test_expressions_are_interpolated_into_strings():
    assert expressions_in("/${{ inputs.day }}/${secret:key}") == [" inputs.day "]
    assert (
        interpolate("${{inputs.day}} ${HOME} ${{ inputs.list }}", CONTEXT)
        == "2026-01-31 ${HOME} [1, 2]"
    )
    assert "".join(url_pieces_of("/runs/${{ item }}", {"item": "../a?b"})) == "/runs/..%2Fa%3Fb"


@given(plain, st.text())
def test_values_interpolated_into_json_are_escaped(value, text):
    context = {"item": value, "inputs": {"text": text}}
    body = '{"a": ${{ item }}, "b\\\\": "it says \\"${{ inputs.text }}\\"", "c": [${{ item }}]}'
    assert json.loads("".join(json_pieces_of(body, context))) == {
        "a": value,
        "b\\": f'it says "{text}"',
        "c": [value],
    }


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("steps.a.output.day + '-' + item", "mon-k"),
        ("steps.a.output.ids[index] + steps.a.output.ids[0]", 5),
        ("steps['a'].output.names[item].size()", 2),
        ("steps.a.output.names.size() + size(steps.a.output.names.k)", 4),
        ("has(steps.a.output.day) && !has(steps.a.output.week) && !has(steps.b)", True),
        ("['j'].map(item, steps.a.output.names[item])", ["c"]),
        ("'j' in steps.a.output.names", True),
    ],
)
def test_an_expression_copies_only_the_values_that_it_refers_to(text, value):
    output = {"day": "mon", "ids": range(200_000), "names": {"k": "ab", "j": "c"}}
    steps = {"a": {"output": output | {"ids": list(output["ids"])}}}
    assert evaluate(text, {"steps": steps, "item": "k", "index": 5}) == value


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("add_days(inputs.day, inputs.n)", "2026-02-03"),
        ("format_date(add_days('2028-03-01', -1), '%Y%m%d')", "20280229"),
        ("add_days('2026-12-31T23:30:00.5-05:00', 1.0)", "2027-01-01T23:30:00.5-05:00"),
        ("add_days(timestamp('2026-12-31T06:00:00Z'), 1)", "2027-01-01T06:00:00Z"),
        ("format_date('2027-01-01T00:30:00+09:00', '%G-W%V %H:%M %%')", "2026-W53 00:30 %"),
    ],
)
def test_date_functions(text, expected):
    check(text)
    assert evaluate(text, CONTEXT) == expected


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("add_days('2026-02-30', 1)", "add_days needs a date such as"),
        ("add_days('31.1.2026', 1)", "add_days needs a date such as"),
        ("add_days(inputs.day, 1.5)", "add_days needs a whole number of days, not 1.5$"),
        ("add_days(inputs.day, 99999999999)", "add_days gives a date outside"),
        ("format_date(inputs.day, '%s')", "format_date has no '%s'; use %Y"),
        ("format_date(inputs.day, 'yyyyMMdd')", "format_date needs a format such as"),
    ],
)
def test_date_functions_explain_their_errors(text, message):
    with pytest.raises(ExpressionError, match=f"['\"]: {message}"):
        evaluate(text, CONTEXT)
