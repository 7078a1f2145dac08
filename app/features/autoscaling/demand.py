"""Measures an autoscaler's demand: the attempts that are running or queued for a worker."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np

from analytics.advice.capacity.planning import Strategy
from app.features.autoscaling.capacity_plan import AutoscalerScope, CapacityForecast, job_indexes
from engine.core.clock import SECOND_US
from engine.core.ids import Instant
from engine.history.queries.workload import finished_attempts
from engine.history.readable import Readable
from engine.model.runs.execution import Execution, Status, Trigger
from engine.model.runs.reason import Reason
from engine.state.view import View

_OPEN: Final = np.iinfo(np.int64).max


def slot_demand(
    view: View,
    history: Readable,
    scope: AutoscalerScope,
    forecast: CapacityForecast,
    moments: Sequence[Instant],
) -> tuple[list[float], list[float]]:
    """Return the worker slots that scheduled and unscheduled attempts needed at each moment.

    The `reactive` strategy treats all attempts as unscheduled. A workflow step needs a whole slot,
    as does an attempt that has been open for longer than it may wait.
    """
    names = [*forecast.slots, *forecast.steps]
    numbers = {name: number for number, name in enumerate(names)}
    over = finished_attempts(history, [*forecast.slots], moments[0], forecast.steps)
    open_runs = view.open_executions()
    # An attempt that was lost since the last moment, as in a failover, is due again by now.
    due_by_us = max(moments[-1], view.now_us)
    open_now = [
        (
            min(run.attempt_started_us or run.due_us, moments[-1]),
            numbers[run.job_id],
            run.trigger is Trigger.SCHEDULE,
        )
        for run in open_runs
        if run.job_id in (numbers if run.part else forecast.slots)
        and _needs_worker(view, run, due_by_us)
    ]
    still = np.array(open_now, dtype=np.int64).reshape(-1, 3)
    begun = np.append(over.column("since_us").to_numpy(), still[:, 0])
    end = np.append(over.column("until_us").to_numpy(), np.full(len(still), _OPEN))
    job = np.append(job_indexes(over, names), still[:, 1])
    is_known = np.append(over.column("is_known").to_numpy(), still[:, 2]).astype(np.bool_)
    is_reactive, wait_us = scope.strategy is Strategy.REACTIVE, int(scope.wait_s * SECOND_US)
    usual = np.array([1.0 if is_reactive else forecast.slots.get(name, 1.0) for name in names])[job]
    scheduled, unscheduled = list[float](), list[float]()
    for moment in moments:
        is_open = (begun <= moment) & (moment < end)
        slots = np.where(begun <= moment - wait_us, 1.0, usual) * is_open
        foreknown = 0.0 if is_reactive else float(slots[is_known].sum())
        scheduled.append(foreknown)
        unscheduled.append(float(slots.sum()) - foreknown)
    return scheduled, unscheduled


def _needs_worker(view: View, run: Execution, now_us: Instant) -> bool:
    if run.status is Status.RUNNING:
        return True
    is_due = run.starts_at_due_time and run.due_us <= now_us
    # A queued run is not necessarily marked as held when a pause begins.
    return (is_due or run.wait_reason is Reason.WORKER) and view.obstacle(run, now_us) is None
