"""How many workers a scaler asks for now; from the log and the history alone, so all nodes agree.

Nothing is remembered between two decisions: what was open lately is in the history.
So a new leader, or another node that KEDA asks, goes on as the one before.
"""

from __future__ import annotations

import threading
from collections.abc import Sequence
from typing import Final, NamedTuple

import numpy as np

from analytics.advice.capacity.demand import STEP_S, Floats
from analytics.advice.capacity.planning import Strategy
from analytics.advice.capacity.pool import Asking, looked_back, workers_for
from app.scaling.foreseeing import HOUR_US, Foreseen, Scope, foresee, numbers_of
from engine.core.clock import SECOND_US
from engine.core.ids import Instant
from engine.history.readable import Readable
from engine.history.workload import ended
from engine.model.execution import Status, Trigger
from engine.model.kinds.scaler import ScalerSpec
from engine.model.resource import SCALER, Resource
from engine.state.view import View

STEP_US: Final = STEP_S * SECOND_US
_OPEN: Final = np.iinfo(np.int64).max


class Decision(NamedTuple):
    """The workers to ask for at a moment, those that were planned, and what open runs need."""

    at_us: Instant
    workers: int
    planned: int
    needed: int


class _Kept(NamedTuple):
    """A plan, and what it was made of."""

    made_of: tuple[object, ...]
    jobs: object
    foreseen: Foreseen


def scope_of(scaler: Resource) -> Scope:
    """What a scaler says, which was checked when it was written."""
    return Scope(ScalerSpec.model_construct(None, **_as_tuples(scaler)), scaler.namespace)


def _as_tuples(scaler: Resource) -> dict[str, object]:
    return {
        name: tuple(value) if isinstance(value, list) else value
        for name, value in scaler.body.items()
    }


class Decider:
    """Keeps the plans of scalers while they hold; for any thread.

    Args:
        view: where jobs and scalers are.
        history: has the runs that are over.
    """

    def __init__(self, view: View, history: Readable):
        self._view = view
        self._history = history
        self._kept: dict[str, _Kept] = {}
        self._lock = threading.Lock()

    def foreseen(self, scaler: Resource, now_us: Instant) -> Foreseen:
        """The plan of a scaler; made anew each hour, and when jobs or pauses change."""
        view = self._view
        made_of = (scaler.created_us, scaler.version, now_us // HOUR_US, tuple(view.pauses()))
        jobs = view.jobs()
        with self._lock:  # who asks meanwhile gets the same plan
            known = self._kept.get(scaler.key)
            if known is None or known.made_of != made_of or known.jobs is not jobs:
                found = foresee(view, self._history, scope_of(scaler), now_us)
                known = self._kept[scaler.key] = _Kept(made_of, jobs, found)
                existing = {one.key for one in view.resources(SCALER)}
                for key in self._kept.keys() - existing:
                    del self._kept[key]
            return known.foreseen

    def decide(self, scaler: Resource, now_us: Instant) -> Decision:
        """The workers to ask for now."""
        scope, foreseen = scope_of(scaler), self.foreseen(scaler, now_us)
        strategy, bounds = scope.strategy, scope.bounds
        # What began just now has begun by the log's time, which may be a little ahead.
        at_us = min(max(now_us, self._view.now_us), now_us + STEP_US)
        count, is_reactive = looked_back(bounds), strategy is Strategy.REACTIVE
        moments = [at_us - place * STEP_US for place in reversed(range(count))]
        wait_us = int(scope.wait_s * SECOND_US)
        known, others = self._places(foreseen, moments, wait_us, is_reactive=is_reactive)
        first = (at_us - foreseen.begin_us) // STEP_US - count + 1
        asking, workers = Asking(strategy, bounds, foreseen.plan), 0
        for step, (one, other) in enumerate(zip(known, others, strict=True), first):
            workers = asking.at(step, one, other)
        planned = 0 if is_reactive else int(foreseen.plan.workers[foreseen.minute(at_us)])
        return Decision(at_us, workers, planned, workers_for(known[-1] + others[-1], bounds))

    def _places(
        self, foreseen: Foreseen, moments: Sequence[Instant], wait_us: int, *, is_reactive: bool
    ) -> tuple[list[float], list[float]]:
        """What the runs needed that were open at some moments, and those that no schedule knew.

        `reactive` looks at all runs as at those.

        One that is open for longer than it may wait needs a whole place, whatever is usual.
        """
        names = [*foreseen.jobs]
        over = ended(self._history, names, moments[0])
        open_runs = self._view.open_executions()
        # An attempt that was lost since the last moment, as in a failover, is due again by now.
        due_by_us = max(moments[-1], self._view.now_us)
        open_now = [
            (
                one.started_us or one.due_us,
                foreseen.jobs[one.job_id],
                one.trigger is Trigger.SCHEDULE,
            )
            for one in open_runs
            if one.job_id in foreseen.jobs
            and (one.status is Status.RUNNING or (one.is_timed and one.due_us <= due_by_us))
        ]
        still = np.array(open_now, dtype=np.int64).reshape(-1, 3)
        begun = np.append(over.column("since_us").to_numpy(), still[:, 0])
        end = np.append(over.column("until_us").to_numpy(), np.full(len(still), _OPEN))
        job = np.append(numbers_of(over, names), still[:, 1])
        is_known = np.append(over.column("is_known").to_numpy(), still[:, 2]).astype(np.bool_)
        part: Floats = np.ones(len(job)) if is_reactive else foreseen.places[job]
        known, others = list[float](), list[float]()
        for moment in moments:
            is_open = (begun <= moment) & (moment < end)
            whole = np.where(begun <= moment - wait_us, 1.0, part) * is_open
            foreknown = 0.0 if is_reactive else float(whole[is_known].sum())
            known.append(foreknown)
            others.append(float(whole.sum()) - foreknown)
        return known, others
