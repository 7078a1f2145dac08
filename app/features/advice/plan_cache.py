"""Makes plans of the night in a helper process, and caches them, because each takes seconds."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Final

from analytics.planning.night import Night, NightPlan
from app.features.advice.plan_schemas import NightRequest, PlannedNight
from app.node.context import NodeContext
from app.node.services import Services
from app.node.worker_process import WorkerProcess
from engine.core.clock import HOUR_US
from engine.core.ids import Instant
from engine.guard.visibility import visibility_of

TASK: Final = "analytics.planning.planner:serve"
JOBS_MAX: Final = 5_000
MAX_AGE_US: Final = HOUR_US
PLANS_MAX: Final = 16


class NightPlanner:
    """Makes one plan at a time. It keeps the latest, so that a preview is what gets applied."""

    def __init__(self, _node: NodeContext):
        self._lock = asyncio.Lock()
        self._latest: deque[tuple[Night, NightPlan]] = deque(maxlen=4)

    async def plan(self, night: Night) -> NightPlan:
        async with self._lock:
            if known := next((plan for other, plan in self._latest if other == night), None):
                return known
            async with WorkerProcess(TASK, NightPlan, Path(), nice=5) as worker:
                ((plan,),) = [batch async for batch in worker.request(night)]
            self._latest.append((night, plan))
            return plan


class PlanCache:
    """The latest plans, each for one caller, one request and one state of jobs and resources."""

    def __init__(self, node: NodeContext):
        self._node = node
        self._lock = asyncio.Lock()
        self._plans: dict[object, tuple[Instant, PlannedNight]] = {}

    async def plan(
        self,
        services: Services,
        actor: str,
        request: NightRequest,
        make: Callable[[], Awaitable[PlannedNight]],
    ) -> PlannedNight:
        """Return the cached plan, or else make one. Equal requests at the same time share it."""
        view, now_us = self._node.view, services.clock.now_us()
        state = view.job_changes, view.resource_changes, view.latest_import_index()
        key = str(actor), visibility_of(services.access), request.model_dump_json(), state
        if plan := self._recent(key, now_us):
            return plan
        async with self._lock:
            if not (plan := self._recent(key, now_us)):
                plan = await make()
                self._plans.pop(key, None)
                self._plans[key] = now_us, plan
                if len(self._plans) > PLANS_MAX:
                    del self._plans[next(iter(self._plans))]
            return plan

    def _recent(self, key: object, now_us: Instant) -> PlannedNight | None:
        made_us, plan = self._plans.get(key, (0, None))
        return plan if abs(now_us - made_us) < MAX_AGE_US else None
