"""Decides how many workers an autoscaler requests now, from the Raft log and history.

No state is carried between decisions, because the history shows which runs were open recently. All
nodes therefore agree, and a new leader, or another node that KEDA queries, continues seamlessly.
"""

from __future__ import annotations

import threading
from typing import Final, NamedTuple

from analytics.advice.capacity.demand import STEP_S
from analytics.advice.capacity.planning import Strategy
from analytics.advice.capacity.pool import WorkerCountPolicy, lookback_steps, workers_for
from app.features.autoscaling.capacity_plan import (
    AutoscalerScope,
    CapacityForecast,
    forecast_capacity,
)
from app.features.autoscaling.demand import slot_demand
from engine.core.clock import HOUR_US, MINUTE_US, SECOND_US
from engine.core.ids import Instant
from engine.history.queries.workload import finished_attempts
from engine.history.readable import Readable
from engine.model.kinds.scaler import ScalerSpec
from engine.model.resource import SCALER, Resource
from engine.state.view import View

STEP_US: Final = STEP_S * SECOND_US


class Decision(NamedTuple):
    """An autoscaler's decision: the workers requested, planned, and needed by open runs."""

    at_us: Instant
    workers: int
    planned: int
    needed: int


class _CachedPlan(NamedTuple):
    """A cached capacity plan, with the inputs that it was computed from."""

    inputs: tuple[object, ...]
    jobs: object
    forecast: CapacityForecast


def scope_of(scaler: Resource) -> AutoscalerScope:
    """Return an autoscaler's spec and namespace. The spec was validated when it was saved."""
    return AutoscalerScope(ScalerSpec.model_construct(None, **_as_tuples(scaler)), scaler.namespace)


def _as_tuples(scaler: Resource) -> dict[str, object]:
    return {
        name: tuple(value) if isinstance(value, list) else value
        for name, value in scaler.body.items()
    }


class ScaleDecider:
    """Computes autoscaler decisions, caching each plan while it is valid. Thread-safe.

    Args:
        view: the cluster state, with jobs and autoscalers.
        history: provides the finished runs.
    """

    def __init__(self, view: View, history: Readable):
        self._view = view
        self._history = history
        self._cached_plans: dict[str, _CachedPlan] = {}
        self._lock = threading.Lock()

    def forecast(self, scaler: Resource, now_us: Instant) -> CapacityForecast:
        """Return an autoscaler's plan.

        It is recomputed each hour, when jobs or pauses change, and after a new job has run.
        """
        view = self._view
        minute_us = now_us // MINUTE_US * MINUTE_US  # so that all nodes read the same runs
        made_of = (scaler.created_us, scaler.version, now_us // HOUR_US, tuple(view.pauses()))
        jobs = view.jobs()
        with self._lock:  # concurrent callers get the same plan
            cached = self._cached_plans.get(scaler.key)
            if (
                cached is None
                or cached.inputs != made_of
                or cached.jobs is not jobs
                or self._has_new_runs(cached.forecast, minute_us)
            ):
                forecast = forecast_capacity(view, self._history, scope_of(scaler), minute_us)
                cached = self._cached_plans[scaler.key] = _CachedPlan(made_of, jobs, forecast)
                existing = {resource.key for resource in view.resources(SCALER)}
                for key in self._cached_plans.keys() - existing:
                    del self._cached_plans[key]
            return cached.forecast

    def _has_new_runs(self, forecast: CapacityForecast, minute_us: Instant) -> bool:
        """Return whether a plan from an earlier minute lacks a run of one of its new jobs."""
        if not forecast.new_jobs or minute_us <= forecast.computed_us:
            return False
        runs = finished_attempts(self._history, forecast.new_jobs, forecast.computed_us)
        return len(runs) > 0

    def decide(self, scaler: Resource, now_us: Instant) -> Decision:
        """Return the number of workers that an autoscaler should request now."""
        scope, foreseen = scope_of(scaler), self.forecast(scaler, now_us)
        strategy, bounds = scope.strategy, scope.bounds
        # Runs that have just started did so by the log's time, which may be slightly ahead.
        at_us = min(max(now_us, self._view.now_us), now_us + STEP_US)
        count, is_reactive = lookback_steps(bounds), strategy is Strategy.REACTIVE
        moments = [at_us - steps_back * STEP_US for steps_back in reversed(range(count))]
        scheduled, unscheduled = slot_demand(self._view, self._history, scope, foreseen, moments)
        first = (at_us - foreseen.begin_us) // STEP_US - count + 1
        controller, workers = WorkerCountPolicy(strategy, bounds, foreseen.plan), 0
        for step, (scheduled_slots, other_slots) in enumerate(
            zip(scheduled, unscheduled, strict=True), first
        ):
            workers = controller.count_at(step, scheduled_slots, other_slots)
        planned = 0 if is_reactive else int(foreseen.plan.workers[foreseen.minute(at_us)])
        return Decision(
            at_us, workers, planned, workers_for(scheduled[-1] + unscheduled[-1], bounds)
        )
