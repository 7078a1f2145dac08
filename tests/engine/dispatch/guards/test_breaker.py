"""State transitions of the circuit breaker."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from engine.dispatch.guards.breaker import (
    CALLS_MIN,
    IDLE_CLOSE_US,
    JOBS_MIN,
    OPEN_DURATION_US,
    OPEN_DURATION_US_MAX,
    PROBE_TIMEOUT_US,
    Breaker,
)
from engine.model.circuit import State
from tests.kit.jobs import SECOND

PROBES = 3
MOVES = st.lists(
    st.tuples(
        st.sampled_from(("call", "call", "well", "fault", "pass")),
        st.integers(0, 4),
        st.integers(1, 40),
    ),
    max_size=120,
)


def failing_breaker(jobs: int = JOBS_MIN, now: int = 0) -> Breaker:
    """Return a breaker after repeated failures of `jobs` jobs."""
    breaker = Breaker(PROBES, 0.75, now)
    for number in range(4 * CALLS_MIN):
        breaker.record_result(f"exe_{number}", f"job_{number % jobs}", "no answer", now)
    return breaker


@given(MOVES)
def test_only_probes_are_sent_until_the_breaker_closes(moves: list[tuple[str, int, int]]) -> None:
    breaker, now, number, round_of = failing_breaker(), 0, 0, 0
    under_way: list[tuple[str, str]] = []
    for action, job, seconds in moves:
        before = breaker.state
        if action == "pass":
            now += seconds * SECOND
            breaker.tick(now)
        elif action == "call":
            if breaker.allows_attempt:
                assert breaker.state is not State.OPEN
                number += 1
                round_of += breaker.state is State.HALF_OPEN
                breaker.record_send(f"exe_{number}", now)
                under_way.append((f"exe_{number}", f"job_{job}"))
        elif under_way:
            identity, job_id = under_way.pop(job % len(under_way))
            breaker.record_result(identity, job_id, "no answer" if action == "fault" else "", now)
        if breaker.state is not before:
            round_of = 0
        assert round_of <= PROBES


@given(st.integers(1, 200), st.integers(0, 60), st.integers(2, 20))
def test_one_failing_job_does_not_open_the_breaker(failures: int, more: int, others: int) -> None:
    breaker = Breaker(PROBES, 0.75, 0)
    for number in range(failures + more):
        if number < more:
            breaker.record_result(f"well_{number}", f"job_{number % others}", "", 0)
        breaker.record_result(f"exe_{number}", "job_bad", "a time-out", 0)
    assert breaker.state is State.CLOSED


def test_a_minimum_number_of_jobs_must_fail_to_open_the_breaker() -> None:
    assert failing_breaker(JOBS_MIN - 1).state is State.CLOSED
    assert failing_breaker(JOBS_MIN).state is State.OPEN


def test_breaker_opens_with_a_reason_and_backs_off_exponentially() -> None:
    breaker, now = failing_breaker(), 0
    assert breaker.state is State.OPEN
    assert breaker.reason == "10 of 10 calls failed, the last with no answer"
    for rest_us in (
        OPEN_DURATION_US,
        2 * OPEN_DURATION_US,
        4 * OPEN_DURATION_US,
        OPEN_DURATION_US_MAX,
        OPEN_DURATION_US_MAX,
    ):
        breaker.tick(now + rest_us - 1)
        assert not breaker.allows_attempt
        now += rest_us
        breaker.tick(now)
        assert breaker.probes_left == PROBES
        breaker.record_send("probe", now)
        breaker.record_result("probe", "job_a", "status 503", now)
        assert (breaker.state, breaker.reason) == (State.OPEN, "a probe failed with status 503")


def test_breaker_closes_after_all_probes_succeed() -> None:
    breaker = failing_breaker()
    breaker.tick(OPEN_DURATION_US)
    for number in range(PROBES):
        breaker.record_send(f"probe{number}", OPEN_DURATION_US)
    assert not breaker.allows_attempt
    for number in range(PROBES):
        assert breaker.state is State.HALF_OPEN
        breaker.record_result(f"probe{number}", "job_a", "", OPEN_DURATION_US)
    assert breaker.state is State.CLOSED


def test_a_probe_timeout_reopens_the_breaker_but_a_late_success_counts() -> None:
    breaker = failing_breaker()
    breaker.tick(OPEN_DURATION_US)
    breaker.record_send("slow", OPEN_DURATION_US)
    breaker.tick(OPEN_DURATION_US + PROBE_TIMEOUT_US)
    assert breaker.state is State.OPEN
    breaker.record_result("slow", "job_a", "", OPEN_DURATION_US + PROBE_TIMEOUT_US)
    assert breaker.state is State.CLOSED


def test_an_idle_breaker_closes() -> None:
    breaker = failing_breaker()
    breaker.tick(OPEN_DURATION_US)
    breaker.tick(OPEN_DURATION_US + IDLE_CLOSE_US - 1)
    assert breaker.state is State.HALF_OPEN
    breaker.tick(OPEN_DURATION_US + IDLE_CLOSE_US)
    assert breaker.state is State.CLOSED


def test_breaker_opens_quickly_after_a_long_run_of_successes() -> None:
    breaker = Breaker(PROBES, 0.75, 0)
    for number in range(1_000):
        breaker.record_result(f"well{number}", f"job_{number % 10}", "", 0)
    for number in range(20):
        assert breaker.state is State.CLOSED or number > 10
        breaker.record_result(f"exe_{number}", f"job_{number % 10}", "no answer", 0)
    assert breaker.state is State.OPEN
