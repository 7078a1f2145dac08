"""The budgets of expressions, enforced by real helper processes."""

import signal

import psutil
import pytest

from app.node import expression_sandbox
from app.node.expression_sandbox import ExpressionSandbox
from engine.model.expressions import expression
from engine.model.expressions.errors import MissingValue, OverBudget
from engine.model.expressions.expression import Work, evaluate
from tests.kit.features.expressions import LARGE_STRING

SLOW = "item.all(a, !inputs.text.matches('[a-z]*[0-9]'))"


@pytest.fixture
def sandbox(monkeypatch):
    """Make expressions run in a new sandbox."""
    sandbox = ExpressionSandbox()
    monkeypatch.setattr(expression_sandbox, "run", sandbox.run)
    monkeypatch.setattr(expression, "_evaluator", expression_sandbox.__name__)
    yield sandbox
    sandbox.stop()


def test_the_helper_starts_on_first_use_and_is_replaced_if_it_dies(sandbox):
    before = set(psutil.Process().children())
    assert evaluate("item.n", {"item": {"n": 1}}) == 1
    assert set(psutil.Process().children()) <= before
    assert evaluate("item.filter(n, n > 1197)", {"item": [*range(1_200)]}) == [1198, 1199]
    [helper] = set(psutil.Process().children()) - before
    helper.kill()
    with pytest.raises(MissingValue):
        evaluate("item.m > 1", {"item": {"n": 1}})
    with pytest.raises(OverBudget, match="16,383 KiB for a computed value"):
        evaluate("item + item", {"item": "a" * 8_400_000})


def test_an_expression_that_exceeds_its_time_fails(sandbox):
    with pytest.raises(OverBudget, match="1s for the CPU time"):
        evaluate(SLOW, {"item": [0] * 9_000, "inputs": {"text": "a" * 2_000_000}})


def test_only_an_identical_overrun_is_not_evaluated_again(sandbox):
    text = f"item != [1] || {LARGE_STRING}"
    with pytest.raises(OverBudget, match="128 MiB"):
        evaluate(text, {"item": [1]})
    assert evaluate(text, {"item": [1, 2]}) is True
    [helper] = sandbox._idle
    with pytest.raises(OverBudget, match="128 MiB"):
        evaluate(text, {"item": [1]})
    assert sandbox._idle == [helper]


def test_the_time_of_all_evaluations_is_limited_for_each_piece_of_work(sandbox, set_limit):
    set_limit("EXPRESSIONS_TIME", 1)
    for _ in range(3):
        with Work("a"):
            assert evaluate("1 + 2", {}) == 3
            with pytest.raises(OverBudget, match="all evaluations for a step"):
                evaluate("1 + 3", {})


def test_helpers_that_fail_are_replaced_without_failing_the_expression(sandbox, monkeypatch):
    faults = [signal.SIGKILL, signal.SIGTERM, signal.SIGKILL]

    class Failing(expression_sandbox._Helper):
        def __init__(self):
            super().__init__()
            if faults:
                self._process.send_signal(faults.pop())

    monkeypatch.setattr(expression_sandbox, "_Helper", Failing)
    assert evaluate("1 + 1", {}) == 2
    assert not faults
