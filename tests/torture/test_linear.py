"""Tests the linearizability checker against brute force and with planted violations."""

from __future__ import annotations

from collections.abc import Hashable
from dataclasses import replace
from itertools import permutations
from math import inf

from hypothesis import given
from hypothesis import strategies as st

from tests.torture.linear import UNKNOWN, Operation, is_linearizable, unlinearizable


def register(state: Hashable, asked: Hashable) -> tuple[Hashable, Hashable]:
    """Model a register with ("read",), ("write", v) and compare-and-swap ("swap", a, b)."""
    assert isinstance(asked, tuple)
    if asked[0] == "read":
        return state, state
    if asked[0] == "write":
        return asked[1], "ok"
    return (asked[2], True) if state == asked[1] else (state, False)


def op(request: tuple[object, ...], response: Hashable, start: float, end: float) -> Operation:
    return Operation(key="x", asked=request, answer=response, asked_at=start, answered_at=end)


def brute_force(operations: list[Operation]) -> bool:
    """Check linearizability by trying every order of every possible set of operations."""
    completed = [operation for operation in operations if operation.answer is not UNKNOWN]
    open_ = [operation for operation in operations if operation.answer is UNKNOWN]
    for chosen in range(1 << len(open_)):
        happened = completed + [operation for k, operation in enumerate(open_) if chosen >> k & 1]
        if any(_fits(order) for order in permutations(happened)):
            return True
    return False


def _fits(order: tuple[Operation, ...]) -> bool:
    state: Hashable = None
    for index, operation in enumerate(order):
        if any(later.answered_at < operation.asked_at for later in order[index + 1 :]):
            return False
        state, response = register(state, operation.asked)
        if operation.answer not in (UNKNOWN, response):
            return False
    return True


VALUES = st.integers(0, 2)
REQUESTS = st.one_of(
    st.just(("read",)),
    st.tuples(st.just("write"), VALUES),
    st.tuples(st.just("swap"), VALUES, VALUES),
)


@st.composite
def histories(draw: st.DrawFn) -> list[Operation]:
    operations = []
    for _ in range(draw(st.integers(1, 5))):
        request = draw(REQUESTS)
        start = draw(st.integers(0, 8))
        responses = {
            "read": st.one_of(st.none(), VALUES),
            "write": st.just("ok"),
            "swap": st.booleans(),
        }
        response = draw(st.one_of(st.just(UNKNOWN), responses[request[0]], responses[request[0]]))
        end = inf if response is UNKNOWN else start + draw(st.integers(1, 5))
        operations.append(op(request, response, start, end))
    return operations


@given(histories())
def test_the_checker_agrees_with_brute_force(history: list[Operation]) -> None:
    assert is_linearizable(history, register) == brute_force(history)


CORRECT_HISTORY = [
    op(("write", 1), "ok", 0, 1),
    op(("write", 2), "ok", 2, 5),
    op(("read",), 1, 3, 4),  # the write of 2 is still in flight
    op(("swap", 2, 3), True, 6, 7),
    op(("read",), 3, 8, 9),
]


def test_a_correct_history_is_linearizable() -> None:
    assert unlinearizable(CORRECT_HISTORY, register) == {}


def test_a_planted_stale_read_is_found_and_named() -> None:
    stale = replace(CORRECT_HISTORY[-1], answer=2)
    violations = unlinearizable([*CORRECT_HISTORY[:-1], stale], register)
    assert violations["x"][-1] == stale
    after_two = op(("read",), 1, 5.5, 5.8)
    assert unlinearizable([*CORRECT_HISTORY, after_two], register)["x"][-1] == after_two


def test_a_read_of_an_older_value_after_a_newer_one_is_found() -> None:
    reads = [op(("read",), 2, 2.1, 2.2), op(("read",), 1, 3, 4)]
    assert unlinearizable([*CORRECT_HISTORY[:2], *reads], register)


def test_an_operation_without_a_response_may_happen_late_or_never() -> None:
    lost = op(("write", 9), UNKNOWN, 0, inf)
    assert not unlinearizable([*CORRECT_HISTORY, lost], register)
    assert not unlinearizable([*CORRECT_HISTORY, lost, op(("read",), 9, 20, 21)], register)
    twice = [op(("read",), 9, 20, 21), op(("read",), 3, 22, 23)]
    assert unlinearizable([*CORRECT_HISTORY, lost, *twice], register), "it is undone again"


def test_keys_are_checked_independently() -> None:
    other = [replace(operation, key="y") for operation in CORRECT_HISTORY]
    stale = replace(other[-1], answer=1)
    assert list(unlinearizable([*CORRECT_HISTORY, *other[:-1], stale], register)) == ["y"]


def test_a_long_history_of_many_clients_is_checked_quickly() -> None:
    history = [
        op(("write", k // 8), "ok", k // 8 * 10 + k % 8 * 0.1, k // 8 * 10 + 5)
        for k in range(1_600)
    ]
    assert is_linearizable(history, register)
