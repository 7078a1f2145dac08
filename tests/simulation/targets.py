"""Simulated targets (healthy, slow, failing, silent or lying) and their dispatcher.

Targets record which runs took effect. A lying target takes effect but returns 500 or drops the
connection. A silent one may take effect long after its caller timed out.
"""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from engine.core.clock import Clock
from engine.dispatch.dispatcher import Request
from engine.dispatch.http.status_check import needs_status_check, status_check_result
from engine.model.jobs.job import Job
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution
from tests.simulation.loop import VirtualLoop

MOODS = ("good", "good", "slow", "flaky", "silent", "liar", "breaks")
LOST_ATTEMPT_SHARE = 0.03
"""Share of attempts that the dispatcher itself loses."""
LEASE_POLL_S = 0.02
"""Interval at which a waiting attempt checks the lease again."""


@dataclass
class Targets:
    """All targets. The referee compares what they received with the log."""

    random: random.Random
    calm: bool = False
    sent: Counter[tuple[str, int]] = field(default_factory=Counter)
    effects: Counter[str] = field(default_factory=Counter)

    def met(self, mood: str) -> tuple[float, float | None, AttemptOutcome, int]:
        """Return an attempt's duration, time of effect, outcome and status code."""
        rng = self.random
        quick = rng.uniform(0.002, 0.05)
        if self.calm or mood == "good":
            return quick, quick, AttemptOutcome.SUCCESS, 200
        if mood == "slow":
            slow = rng.uniform(0.2, 2.5)
            return slow, rng.uniform(0.0, slow), AttemptOutcome.SUCCESS, 200
        if mood == "flaky":
            bad = rng.random() < 0.4
            ended = AttemptOutcome.FAILED if bad else AttemptOutcome.SUCCESS
            return quick, None if bad else quick, ended, 503 if bad else 200
        if mood == "silent":
            late = rng.choice([None, 0.1, 4.0])
            return 3.0, late, AttemptOutcome.TIMEOUT, 0
        if mood == "liar":
            return quick, quick, AttemptOutcome.FAILED, 500
        return quick, rng.choice([None, quick]), AttemptOutcome.FAILED, 0  # connection dropped


class SimDispatcher:
    """A node's dispatcher without sockets. It respects the lease and returns results.

    Args:
        may_send: as for `Worker`; called just before an attempt is sent.
        on_results: receives the results.
        watch: called for each attempt that is sent.
    """

    def __init__(
        self,
        loop: VirtualLoop,
        targets: Targets,
        clock: Clock,
        *,
        may_send: Callable[[], bool],
        on_results: Callable[[list[AttemptResult]], None],
        watch: Callable[[Request], None],
        on_unsent: Callable[[list[Execution]], None],
    ):
        self._on_unsent = on_unsent
        self._loop, self._targets, self._clock = loop, targets, clock
        self._may_send, self._on_results, self._watch = may_send, on_results, watch
        self._waiting: dict[tuple[str, int], Request] = {}
        self._unseen: set[tuple[str, int]] = set()
        self._running: set[tuple[str, int]] = set()
        self._iterations = 0
        self._dead = False

    @property
    def iterations(self) -> int:
        """A counter that always grows, because this dispatcher never stalls."""
        self._iterations += 1
        return self._iterations

    @property
    def queued(self) -> int:
        """The number of attempts that are not sent yet."""
        return len(self._waiting)

    def holds(self, attempt: tuple[str, int]) -> bool:
        return attempt in self._waiting or attempt in self._running

    def close(self) -> None:
        """Simulate a crash: sent attempts continue at the target, but their results are lost."""
        self._dead = True

    def submit(self, requests: Sequence[Request]) -> None:
        for request in requests:
            key = request.execution.id, request.execution.attempt
            if not self._targets.calm and self._targets.random.random() < LOST_ATTEMPT_SHARE:
                continue
            self._waiting[key] = request
            delay_s = 0.0 if self._targets.calm else self._targets.random.choice([0.0, 0.0, 0.4])
            self._loop.call_later(delay_s, self._begin, key)

    def expect(self, jobs: Sequence[Job]) -> None:
        """There are no connections to prepare."""

    def cancel(self, execution_id: str) -> None:
        for key in [key for key in self._waiting if key[0] == execution_id]:
            del self._waiting[key]
        self._running -= {key for key in self._running if key[0] == execution_id}

    def forget(self) -> None:
        self._on_unsent([request.execution for request in self._waiting.values()])
        self._waiting.clear()

    def _begin(self, key: tuple[str, int]) -> None:
        if self._dead or key not in self._waiting:
            return
        if not self._may_send():
            self._loop.call_later(LEASE_POLL_S, self._begin, key)
            return
        request = self._waiting[key]
        if needs_status_check(request) and key not in self._unseen:
            self._loop.call_later(0.01, self._asked, key)
            return
        del self._waiting[key]
        self._running.add(key)
        self._send(request)

    def _asked(self, key: tuple[str, int]) -> None:
        """Run a status check against the target. One in twenty is inconclusive."""
        request = self._waiting.get(key)
        if self._dead or request is None:
            return
        took_effect = bool(self._targets.effects[request.execution.id])
        unsure = not self._targets.calm and self._targets.random.random() < 0.05
        status = 503 if unsure else 200 if took_effect else 404
        ended = AttemptOutcome.SUCCESS if status == 200 else AttemptOutcome.FAILED
        result = status_check_result(self._result(request, self._clock.now_us(), ended, status))
        if result is None:
            self._unseen.add(key)
            self._begin(key)
        else:
            del self._waiting[key]
            self._on_results([result])

    def _send(self, request: Request) -> None:
        execution = request.execution
        self._watch(request)
        self._targets.sent[execution.id, execution.attempt] += 1
        mood = request.job.spec.tags.get("mood", "good")
        seconds, effect, ended, status = self._targets.met(mood)
        if effect is not None:
            self._loop.call_later(effect, self._targets.effects.update, [execution.id])
        self._loop.call_later(seconds, self._done, request, self._clock.now_us(), ended, status)

    def _done(self, request: Request, began: int, ended: AttemptOutcome, status: int) -> None:
        key = request.execution.id, request.execution.attempt
        if not self._dead and key in self._running:
            self._running.discard(key)
            self._on_results([self._result(request, began, ended, status)])

    def _result(
        self, request: Request, began: int, ended: AttemptOutcome, status: int
    ) -> AttemptResult:
        return AttemptResult(
            execution_id=request.execution.id,
            attempt=request.execution.attempt,
            outcome=ended,
            started_us=began,
            finished_us=max(began, self._clock.now_us()),
            status_code=status,
            error="" if ended is AttemptOutcome.SUCCESS else f"{ended.value} {status}",
        )
