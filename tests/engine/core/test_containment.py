"""An error in one item is logged and reported for a while, but does not propagate."""

import asyncio

import pytest
from structlog.testing import capture_logs

from engine.core import containment
from engine.core.containment import ItemFailures, contained, item_failures


class Time:
    seconds = 0.0

    def __call__(self):
        return self.seconds


@pytest.fixture
def time():
    return Time()


@pytest.fixture
def failures(time):
    failures = ItemFailures("budgets", time)
    token = item_failures.set(failures)
    yield failures
    item_failures.reset(token)


def divide(name, divisor):
    with contained("budget", name) as outcome:
        _ = 1 / divisor
    return outcome.error


def test_repeated_failures_of_an_item_are_logged_once_per_interval(failures, time):
    with capture_logs() as logs:
        assert isinstance(divide("tiny", 0), ZeroDivisionError)
        assert divide("sound", 1) is None
        divide("tiny", 0)
        time.seconds += containment.LOG_INTERVAL_S
        divide("tiny", 0)
    assert [(line["task"], line["item"], line["failures"]) for line in logs] == [
        ("budgets", "tiny", 1),
        ("budgets", "tiny", 3),
    ]
    assert [item.name for item in failures.current()] == ["tiny"]


def test_many_failing_items_flood_neither_the_log_nor_memory(failures):
    with capture_logs() as logs:
        for number in range(containment.ITEMS_MAX + 5):
            divide(str(number), 0)
    assert len(logs) == containment.LOG_BURST
    assert len(failures.current()) == containment.ITEMS_MAX


def test_an_item_stops_failing_after_a_success_or_when_it_is_no_longer_tried(failures, time):
    divide("fixed", 0)
    divide("deleted", 0)
    divide("fixed", 1)
    assert len(failures.current()) == 2
    time.seconds = containment.RECOVERY_S
    assert [item.name for item in failures.current()] == ["deleted"]
    time.seconds = containment.EXPIRY_S
    assert failures.current() == []


def test_cancellation_is_not_contained(failures):
    with pytest.raises(asyncio.CancelledError), contained("job", "a"):
        raise asyncio.CancelledError
    assert failures.current() == []
