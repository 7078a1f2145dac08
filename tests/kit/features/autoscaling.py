"""A job for workers, and the task that applies worker counts."""

from __future__ import annotations

import asyncio
from typing import Any

from app.features.autoscaling.applier import ScaleApplier
from app.features.autoscaling.wiring import decider
from engine.dispatch.dispatcher import WorkerLimits
from engine.dispatch.worker import Worker
from tests.kit.api_node import ApiNode

JOB = {"schedule": "@hourly", "namespace": "etl", "webhook": {"url": "http://127.0.0.1:9/"}}


def make_applier(api_node: ApiNode) -> ScaleApplier:
    """Return the scale applier that the leader runs."""
    clock = api_node.store.log_time
    return ScaleApplier(
        api_node.store.view,
        api_node.context.get(decider),
        api_node.clock,
        lambda on_results: Worker(
            limits=WorkerLimits(), clock=clock, may_send=lambda: True, on_results=on_results
        ),
    )


async def wait_for_status(leader: ScaleApplier, key: str, **expected: Any) -> None:
    """Wait until an autoscaler's status has the given values."""
    async with asyncio.timeout(30):
        # set by other threads
        while not expected.items() <= leader.applied.get(key, {}).items():  # noqa: ASYNC110
            await asyncio.sleep(0.01)
