"""Polling tasks wake together."""

import asyncio

import pytest

from engine.core.waiting import POLL_STEP_S, wait_for_next_poll


@pytest.mark.parametrize("now_s", [100.0, 100.001, 100.13, 100.249_999_999])
@pytest.mark.parametrize("interval_s", [POLL_STEP_S, 1.0, 2.1])
async def test_a_poll_ends_on_the_step_nearest_to_its_interval(monkeypatch, now_s, interval_s):
    slept = []

    async def sleep(seconds):
        slept.append(seconds)

    with monkeypatch.context() as patch:
        patch.setattr(asyncio.get_running_loop(), "time", lambda: now_s)
        patch.setattr(asyncio, "sleep", sleep)
        await wait_for_next_poll(interval_s)
        await wait_for_next_poll(0.01)
    steps = (now_s + slept[0]) / POLL_STEP_S
    assert steps == pytest.approx(round(steps), abs=1e-9)
    assert slept == [pytest.approx(interval_s, abs=POLL_STEP_S / 2), 0.01]
