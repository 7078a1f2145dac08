"""An output such as 10.50 is text, and becomes a number only where text cannot be meant."""

import pytest

from engine.model.expressions.expression import ExpressionError, evaluate

VALUES = {"steps": {"a": {"output": "10.50"}, "v": {"output": "1.10"}, "n": {"output": 2}}}


@pytest.mark.parametrize(
    ("text", "result"),
    [
        ('steps.a.output > 5.0 ? steps.v.output : "none"', "1.10"),
        ('steps.v.output == "1.10" && 5.0 < steps.a.output', True),
        ('string(steps.v.output) + "-" + string(steps["a"].output * 2.0)', "1.10-21"),
        ('steps.a.output > 5.0 ? "steps.a.output * 2" : ""', "steps.a.output * 2"),
        ("steps.a.output > 5.0 ? steps.n.output * 2 : 0", 4),
    ],
)
def test_only_numeric_operands_are_converted(text, result):
    assert evaluate(text, VALUES) == result


def test_an_ambiguous_sum_is_an_error():
    with pytest.raises(ExpressionError):
        evaluate("steps.a.output + steps.v.output > 5.0", VALUES)
