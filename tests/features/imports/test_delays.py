"""Tests for converting a random start delay into a job's window."""

from app.features.imports.importers.delays import window_of
from engine.core.clock import DAY_US
from engine.timing.parse import Timing


def test_a_delay_differs_only_if_it_is_longer_than_the_interval() -> None:
    daily = Timing(text="0 0 * * *")
    assert window_of(daily, DAY_US) == ("23h59m59s", ())
    assert window_of(daily, 2 * DAY_US).differs
