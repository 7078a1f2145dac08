"""One team reaches and exceeds each limit on a node with 1 GiB, and another team is unaffected."""

from __future__ import annotations

import re
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from app.api.main import LARGE_REQUESTS_AT_ONCE
from engine.core import limits
from engine.core.durations import format_duration
from engine.core.limits.limit import MIB, MICROSECONDS, Limit, Scope
from tests.kit.cluster import PATIENCE_S, ROOT, Node
from tests.limits.cases import CASES, LATER_ERRORS, OTHER_TESTS
from tests.limits.node import MEMORY_CAP, shared_node

ROWS = {name: row for name, row in vars(limits).items() if isinstance(row, Limit)}


@pytest.fixture(scope="module")
def running_node(tmp_path_factory):
    with shared_node(tmp_path_factory.mktemp("limits")) as node:
        yield node


@pytest.fixture
def node(running_node):
    """The shared node. After the test, it must have kept to its memory and serve the other team."""
    yield running_node
    running_node.assert_quiet_team_works()
    assert running_node.take_peak_memory() < MEMORY_CAP


def outcome_of(result):
    """Return the error code and the error of what a case returned. Both are empty for a success."""
    if isinstance(result, str):
        return "", result
    return ("", "") if result.is_success else (result.json()["error"]["code"], result.text[:2_000])


def assert_refused(result, row):
    code, error = outcome_of(result)
    assert code == row.code or (error and isinstance(result, str)), error
    exact = format_duration(row.maximum) if row.unit == MICROSECONDS else f"{row.maximum}"
    figures = "|".join((row.amount, row.amount.replace(" days", "d"), exact, f"{row.maximum:,}"))
    assert re.search(rf"\b({figures})\b", error), f"{row.amount} is not stated in: {error}"


def test_each_limit_has_one_case_or_another_test():
    """`test_team_isolation.py` checks the same for the limits of a namespace."""
    expected = [name for name, row in ROWS.items() if row.scope is not Scope.NAMESPACE]
    assert sorted([*CASES, *OTHER_TESTS]) == sorted(expected)
    for path, name in OTHER_TESTS.values():
        assert f"def {name}(" in (ROOT / "tests" / path).read_text(), f"{path} has no {name}"


@pytest.mark.slow
@pytest.mark.parametrize("name", CASES)
def test_the_maximum_is_accepted_and_more_is_refused(node, name):
    row = ROWS[name]
    code, error = outcome_of(CASES[name](node, row.maximum))
    assert code == LATER_ERRORS.get(name, ""), error
    assert code or not error, error
    step = 1_000 if row.unit == MICROSECONDS else 1
    assert_refused(CASES[name](node, row.maximum + step), row)


@pytest.mark.slow
@pytest.mark.parametrize("is_chunked", [False, True])
def test_a_huge_anonymous_login_is_not_read(node, is_chunked):
    chunks = [b'{"user":[', *[b"{}," * 20_000] * 1_000, b"{}]}"]
    body = iter(chunks) if is_chunked else b"".join(chunks)
    assert_refused(node.send("auth/login", body, by="anonymous"), limits.ANONYMOUS_BODY)


@pytest.mark.slow
def test_the_largest_bodies_fit_in_memory_when_they_arrive_together(tmp_path, monkeypatch):
    """Empty objects take the most memory per value, and one emoji widens all of a text."""
    monkeypatch.setattr(Node, "forks", None)  # a fork also has the libraries of every feature
    values = "{}," * (limits.JSON_VALUES.maximum // 2 - 10)
    body = f'{{"jobs":[{values}"\N{ROCKET}{"x" * 60 * MIB}"]}}'.encode()
    with shared_node(tmp_path) as node, ThreadPoolExecutor() as pool:  # without the others' data
        responses = [pool.submit(node.send, "jobs/batch", body) for _ in range(5)]
        node.assert_quiet_team_works()
        assert {outcome_of(response.result())[0] for response in responses} == {"VALIDATION_ERROR"}
        assert node.take_peak_memory() < MEMORY_CAP


@pytest.mark.slow
def test_unfinished_uploads_do_not_hold_up_a_small_chunked_request(node):
    sent, finish = threading.Semaphore(0), threading.Event()

    def upload():
        yield b" " * 24 * MIB  # more than the sockets buffer, so the node is reading it
        sent.release()
        finish.wait()

    with ThreadPoolExecutor() as pool:
        try:
            for _ in range(LARGE_REQUESTS_AT_ONCE):
                pool.submit(node.send, "jobs", upload())
                assert sent.acquire(timeout=PATIENCE_S)
            assert node.send("events", iter([b"{}"]), by="quiet").is_success
        finally:
            finish.set()
