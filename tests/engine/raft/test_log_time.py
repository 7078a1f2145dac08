"""Tests that log time never goes backwards and never stops."""

from __future__ import annotations

from engine.core.ids import Instant
from engine.raft.log_time import LogTime
from tests.kit.clocks import EPOCH, SetClock
from tests.kit.jobs import SECOND


class Log:
    """Fake log that tracks the latest timestamp of its entries."""

    def __init__(self) -> None:
        self.clock = SetClock()
        self.reached: Instant = 0
        self.time = LogTime(self.clock, lambda: self.reached)

    def propose(self) -> Instant:
        self.reached = max(self.reached, self.time.now_us())
        return self.reached


def test_log_time_follows_an_advancing_clock() -> None:
    log = Log()
    for _ in range(3):
        log.clock.pass_(SECOND)
        assert log.propose() == log.clock.wall


def test_log_time_advances_at_half_speed_after_the_clock_is_set_back() -> None:
    log = Log()
    log.propose()
    log.clock.step(-60 * SECOND)
    assert log.time.now_us() == EPOCH
    log.clock.pass_(10 * SECOND)
    assert log.time.now_us() == EPOCH + 5 * SECOND


def test_entries_do_not_change_the_speed_and_the_clock_catches_up() -> None:
    log = Log()
    log.propose()
    log.clock.step(-60 * SECOND)
    for _ in range(119):
        log.propose()
        log.clock.pass_(SECOND)
        assert log.time.now_us() >= log.clock.wall
    log.propose()
    log.clock.pass_(SECOND)
    assert log.time.now_us() == log.clock.wall == EPOCH + 60 * SECOND


def test_log_time_is_never_before_an_entry_from_another_node() -> None:
    log = Log()
    log.propose()
    log.reached += 7 * SECOND  # by a node whose clock is ahead
    assert log.time.now_us() == EPOCH + 7 * SECOND
