"""The event loop of the dispatch thread."""

from __future__ import annotations

import os
import threading

import pytest

from engine.core.clock import SystemClock
from engine.dispatch.reactor import READ, Reactor


@pytest.fixture
def reactor() -> Reactor:
    return Reactor(SystemClock())


def test_a_call_from_another_thread_wakes_the_reactor(reactor: Reactor) -> None:
    done: list[int] = []
    threading.Timer(0.05, lambda: reactor.order(lambda: done.append(1))).start()
    reactor.wait(30)
    reactor.run_pending_calls()
    assert done == [1]
    reactor.close()


def test_a_ready_descriptor_invokes_its_callback(reactor: Reactor) -> None:
    read, write = os.pipe()
    calls: list[tuple[int, int]] = []
    reactor.watch(read, READ, lambda *call: calls.append(call))
    os.write(write, b"x")
    reactor.wait(30)
    reactor.unwatch(read)
    reactor.wait(0)
    assert calls == [(read, READ)]
    for descriptor in (read, write):
        os.close(descriptor)
    reactor.close()


def test_a_timer_can_be_rescheduled_or_cancelled(reactor: Reactor) -> None:
    calls: list[int] = []

    def action() -> None:
        calls.append(1)

    reactor.call_after(0, action)
    reactor.call_after(None, action)
    reactor.wait(0)
    assert calls == []
    reactor.call_after(1000, action)
    reactor.call_after(2000, action)
    reactor.wait(30)
    reactor.wait(0)
    assert calls == [1]
    reactor.close()


def test_calls_after_close_are_harmless(reactor: Reactor) -> None:
    reactor.close()
    reactor.order(lambda: None)
    reactor.close()


def test_the_wall_clock_offset_is_refreshed_each_iteration() -> None:
    class Hand(SystemClock):
        ahead_us = 1_000

        def now_us(self) -> int:
            return self.monotonic_us() + self.ahead_us

    clock = Hand()
    reactor = Reactor(clock)
    began_us = clock.monotonic_us()
    reactor.wait(0)
    assert began_us <= reactor.woke_us <= clock.monotonic_us()
    clock.ahead_us = 1 << 40
    reactor.run_pending_calls()
    assert abs(reactor.wall_us(began_us) - began_us - clock.ahead_us) < 1_000_000
    reactor.close()


def test_what_arrives_during_a_pause_in_a_callback_is_read_before_the_timers_fire() -> None:
    class Paused(SystemClock):
        paused_us = 0

        def monotonic_us(self) -> int:
            return super().monotonic_us() + self.paused_us

    clock, (read, write), calls = Paused(), os.pipe(), []
    reactor = Reactor(clock)

    def receive(*_) -> None:
        calls.append(os.read(read, 10))
        if calls == [b"head"]:
            clock.paused_us = 600_000_000
            os.write(write, b"body")

    reactor.watch(read, READ, receive)
    reactor.call_after(300_000_000, lambda: calls.append("timeout"))
    os.write(write, b"head")
    reactor.wait(0)
    reactor.wait(0)
    assert calls == [b"head", b"body", "timeout"]
    for descriptor in (read, write):
        os.close(descriptor)
    reactor.close()
