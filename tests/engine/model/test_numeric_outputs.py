"""An output such as 10.50 is text, and becomes a number only where text cannot be meant."""

import pytest

from engine.model.expressions.errors import ExpressionError
from engine.model.expressions.expression import evaluate

VALUES = {"steps": {"a": {"output": "10.50"}, "v": {"output": "1.10"}, "n": {"output": 2}}}


@pytest.mark.parametrize(
    ("text", "result"),
    [
        ("steps.a.output > 10", True),
        ("steps.a.output > 1 && steps.a.output == 10.5", True),
        ('steps.v.output == "1.10"', True),
        ("has(steps.x) && steps.x.output > 1", False),
        ("steps.a.output >= 10.5 && steps.a.output != 10.5", False),
        ('5.0 < steps["a"].output - steps.v.output', True),
        ("'v' + steps.v.output", "v1.10"),
        ('steps.a.output > 5.0 ? "steps.a.output * 2" : ""', "steps.a.output * 2"),
        ("steps.a.output > 5.0 ? steps.n.output * 2 : 0", 4),
    ],
)
def test_only_numeric_operands_are_converted(text, result):
    assert evaluate(text, VALUES) == result


@pytest.mark.parametrize(
    "text",
    [
        "steps.a.output + steps.v.output > 5.0",
        "steps.a.output > 0.0 && steps.a.output > steps.v.output",
        'steps.a.output > 5.0 ? steps.v.output : "none"',
        'steps.v.output == "1.10" && 5.0 < steps.a.output',
    ],
)
def test_mixing_numeric_and_other_uses_is_an_error(text):
    with pytest.raises(ExpressionError):
        evaluate(text, VALUES)
