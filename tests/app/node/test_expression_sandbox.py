"""The budgets of expressions, enforced by real helper processes."""

import psutil
import pytest

from app.node import expression_sandbox
from app.node.expression_sandbox import ALLOWANCE_PERIOD_S, ExpressionSandbox
from engine.model.expressions import expression
from engine.model.expressions.expression import MissingValue, OverBudget, Work, evaluate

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


def test_an_expression_that_keeps_exceeding_its_memory_is_suspended_alone(clock):
    with Work("a"):
        for reason in ("128 MiB for the memory",) * 2 + ("one expression in 30s",):
            with pytest.raises(OverBudget, match=reason):
                evaluate(LARGE_STRING, {})
        assert evaluate("1 + 1", {}) == 2


def test_a_namespace_that_used_its_allowance_waits_alone(clock, set_limit):
    set_limit("SLOW_NAMESPACE_TIME", 1)
    with Work("a"):
        assert evaluate("1 + 1", {}) == evaluate("1 + 1", {})  # fast, so it is not charged
    with Work("a", free_us=0):
        evaluate("1 + 2", {})
        with pytest.raises(OverBudget, match="a namespace in 30s"):
            evaluate("1 + 3", {})
    with Work("b"):
        assert evaluate("1 + 3", {}) == 4
    clock[0] += ALLOWANCE_PERIOD_S
    with Work("a"):
        assert evaluate("1 + 3", {}) == 4
