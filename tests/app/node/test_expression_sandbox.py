"""The budgets of expressions, enforced by real helper processes."""

import signal

import psutil
import pytest

from app.node import expression_sandbox
from app.node.expression_sandbox import OVERRUN_MEMORY_S, ExpressionSandbox
from engine.model.expressions import expression
from engine.model.expressions.errors import MissingValue, OverBudget
from engine.model.expressions.expression import Work, evaluate

LARGE_STRING = "'aaaa'" + f".replace('a', '{'a' * 180}')" * 4 + " != ''"
SLOW = "item.all(a, !inputs.text.matches('[a-z]*[0-9]'))"


@pytest.fixture
def clock(monkeypatch):
    """Evaluate in a sandbox, and return a list that holds its time."""
    now = [0.0]
    sandbox = ExpressionSandbox(lambda: now[0])
    monkeypatch.setattr(expression_sandbox, "run", sandbox.run)
    monkeypatch.setattr(expression, "_evaluator", expression_sandbox.__name__)
    yield now
    sandbox.stop()


def test_the_helper_starts_on_first_use_and_is_replaced_if_it_dies(clock):
    before = set(psutil.Process().children())
    assert evaluate("item.n", {"item": {"n": 1}}) == 1
    assert set(psutil.Process().children()) <= before
    assert evaluate("item.filter(n, n > 1197)", {"item": [*range(1_200)]}) == [1198, 1199]
    [helper] = set(psutil.Process().children()) - before
    helper.kill()
    with pytest.raises(MissingValue):
        evaluate("item.m > 1", {"item": {"n": 1}})
    with pytest.raises(OverBudget, match="4 MiB for a computed value"):
        evaluate("item + item", {"item": "a" * 3_000_000})


def test_an_expression_that_exceeds_its_time_fails(clock):
    with pytest.raises(OverBudget, match="1s for the CPU time"):
        evaluate(SLOW, {"item": [0] * 9_000, "inputs": {"text": "a" * 2_000_000}})


def test_a_repeated_overrun_is_refused_only_with_as_much_data(clock):
    text = f"item == [] || {LARGE_STRING}"
    with Work("a"):
        for reason in ("^(?!.*not evaluated).*128 MiB",) * 2 + ("not evaluated.*128 MiB",):
            with pytest.raises(OverBudget, match=reason):
                evaluate(text, {"item": [1]})
        assert evaluate(text, {"item": []}) is True
        clock[0] += OVERRUN_MEMORY_S
        with pytest.raises(OverBudget, match=r"^(?!.*not evaluated).*128 MiB"):
            evaluate(text, {"item": [1]})


def test_the_time_of_all_evaluations_is_limited_for_each_piece_of_work(clock, set_limit):
    set_limit("EXPRESSIONS_TIME", 1)
    for _ in range(3):
        with Work("a"):
            assert evaluate("1 + 2", {}) == 3
            with pytest.raises(OverBudget, match="all evaluations for a step"):
                evaluate("1 + 3", {})


def test_helpers_that_fail_are_replaced_without_failing_the_expression(clock, monkeypatch):
    faults = [signal.SIGKILL, signal.SIGTERM, signal.SIGKILL]

    class Failing(expression_sandbox._Helper):
        def __init__(self):
            super().__init__()
            if faults:
                self._process.send_signal(faults.pop())

    monkeypatch.setattr(expression_sandbox, "_Helper", Failing)
    assert evaluate("1 + 1", {}) == 2
    assert not faults
