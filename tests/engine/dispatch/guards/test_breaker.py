"""When a target is called, by any sequence of calls, answers and silence."""

from __future__ import annotations

from hypothesis import given, settings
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


def broken(jobs: int = JOBS_MIN, now: int = 0) -> Breaker:
    """One that some jobs have opened."""
    breaker = Breaker(PROBES, 0.75, now)
    for number in range(4 * CALLS_MIN):
        breaker.ended(f"exe_{number}", f"job_{number % jobs}", "no answer", now)
    return breaker


@settings(max_examples=150)
@given(MOVES)
def test_no_more_than_its_probes_leave_until_it_is_well(moves: list[tuple[str, int, int]]) -> None:
    breaker, now, number, round_of = broken(), 0, 0, 0
    under_way: list[tuple[str, str]] = []
    for what, job, seconds in moves:
        before = breaker.state
        if what == "pass":
            now += seconds * SECOND
            breaker.tick(now)
        elif what == "call":
            if breaker.takes:
                assert breaker.state is not State.OPEN
                number += 1
                round_of += breaker.state is State.HALF_OPEN
                breaker.begun(f"exe_{number}", now)
                under_way.append((f"exe_{number}", f"job_{job}"))
        elif under_way:
            identity, of = under_way.pop(job % len(under_way))
            breaker.ended(identity, of, "no answer" if what == "fault" else "", now)
        if breaker.state is not before:
            round_of = 0
        assert round_of <= PROBES


@given(st.integers(1, 200), st.integers(0, 60), st.integers(2, 20))
def test_a_job_that_always_fails_does_not_open_its_target_for_others(
    failures: int, more: int, others: int
) -> None:
    breaker = Breaker(PROBES, 0.75, 0)
    for number in range(failures + more):
        if number < more:
            breaker.ended(f"well_{number}", f"job_{number % others}", "", 0)
        breaker.ended(f"exe_{number}", "job_bad", "a time-out", 0)
    assert breaker.state is State.CLOSED


def test_a_handful_of_jobs_does_not_open_its_target() -> None:
    assert broken(JOBS_MIN - 1).state is State.CLOSED
    assert broken(JOBS_MIN).state is State.OPEN


def test_it_opens_says_why_and_rests_for_longer_each_time() -> None:
    breaker, now = broken(), 0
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
        assert not breaker.takes
        now += rest_us
        breaker.tick(now)
        assert breaker.left == PROBES
        breaker.begun("probe", now)
        breaker.ended("probe", "job_a", "status 503", now)
        assert (breaker.state, breaker.reason) == (State.OPEN, "a probe failed with status 503")


def test_it_closes_once_all_probes_went_well() -> None:
    breaker = broken()
    breaker.tick(OPEN_DURATION_US)
    for number in range(PROBES):
        breaker.begun(f"probe{number}", OPEN_DURATION_US)
    assert not breaker.takes
    for number in range(PROBES):
        assert breaker.state is State.HALF_OPEN
        breaker.ended(f"probe{number}", "job_a", "", OPEN_DURATION_US)
    assert breaker.state is State.CLOSED


def test_silent_probes_keep_no_place_and_a_late_answer_still_counts() -> None:
    breaker = broken()
    breaker.tick(OPEN_DURATION_US)
    breaker.begun("slow", OPEN_DURATION_US)
    breaker.tick(OPEN_DURATION_US + PROBE_TIMEOUT_US)
    assert breaker.state is State.OPEN
    breaker.ended("slow", "job_a", "", OPEN_DURATION_US + PROBE_TIMEOUT_US)
    assert breaker.state is State.CLOSED


def test_what_nobody_calls_any_more_does_not_stay_open() -> None:
    breaker = broken()
    breaker.tick(OPEN_DURATION_US)
    breaker.tick(OPEN_DURATION_US + IDLE_CLOSE_US - 1)
    assert breaker.state is State.HALF_OPEN
    breaker.tick(OPEN_DURATION_US + IDLE_CLOSE_US)
    assert breaker.state is State.CLOSED


def test_it_opens_soon_also_where_all_went_well_for_long() -> None:
    breaker = Breaker(PROBES, 0.75, 0)
    for number in range(1_000):
        breaker.ended(f"well{number}", f"job_{number % 10}", "", 0)
    for number in range(20):
        assert breaker.state is State.CLOSED or number > 10
        breaker.ended(f"exe_{number}", f"job_{number % 10}", "no answer", 0)
    assert breaker.state is State.OPEN
