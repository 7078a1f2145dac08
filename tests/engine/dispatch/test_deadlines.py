from __future__ import annotations

from collections.abc import Callable
from typing import Any, cast

from engine.dispatch.deadlines import HORIZON_US, SLOT_US, Deadlines
from engine.dispatch.reactor import Reactor


class ManualClock:
    """A clock and timer that the test advances."""

    def __init__(self) -> None:
        self.at_us = 0
        self.due: tuple[int, Callable[[], None]] | None = None

    def now_us(self) -> int:
        return self.at_us

    def monotonic_us(self) -> int:
        return self.at_us

    def call_after(self, wait_us: int | None, action: Callable[[], None]) -> None:
        self.due = None if wait_us is None else (self.at_us + wait_us, action)

    def go_to(self, at_us: int) -> None:
        while self.due is not None and self.due[0] <= at_us:
            self.at_us, action = max(self.at_us, self.due[0]), self.due[1]
            self.due = None
            action()
        self.at_us = at_us


def make_deadlines() -> tuple[ManualClock, Deadlines[str], list[tuple[int, str]]]:
    hand, expired = ManualClock(), cast("list[tuple[int, str]]", [])
    reactor = cast(Reactor, cast(Any, hand))
    return hand, Deadlines(reactor, hand, lambda item: expired.append((hand.at_us, item))), expired


def test_each_item_expires_once_and_never_early() -> None:
    hand, deadlines, expired = make_deadlines()
    due_us = {f"item {k}": k * 7_001 for k in range(100)}
    for item, at_us in reversed(due_us.items()):
        deadlines.add(item, 0, at_us)
    hand.go_to(2_000_000)
    assert sorted(item for _, item in expired) == sorted(due_us)
    assert all(due_us[item] <= at_us <= due_us[item] + SLOT_US for at_us, item in expired)


def test_a_removed_item_does_not_expire() -> None:
    hand, deadlines, expired = make_deadlines()
    slots = {item: deadlines.add(item, 0, 50_000) for item in "abc"}
    deadlines.remove("b", slots["b"])
    hand.go_to(100_000)
    assert sorted(item for _, item in expired) == ["a", "c"]


def test_an_item_beyond_the_horizon_is_returned_for_rescheduling() -> None:
    hand, deadlines, expired = make_deadlines()
    deadlines.add("far", 0, 1 << 60)
    hand.go_to(HORIZON_US + SLOT_US)
    assert [item for _, item in expired] == ["far"]
