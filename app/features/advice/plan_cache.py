"""Caches plans of the night, which take seconds to make, for requests that allow it."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Final

from app.features.advice.plan_schemas import NightRequest, PlannedNight
from app.node.context import NodeContext
from app.node.services import Services
from engine.core.clock import HOUR_US
from engine.core.ids import Instant
from engine.guard.visibility import visibility_of

MAX_AGE_US: Final = HOUR_US
PLANS_MAX: Final = 16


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
