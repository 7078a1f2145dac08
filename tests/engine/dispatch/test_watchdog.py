"""The watchdog resends orphaned attempts and ignores those in flight."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, field
from typing import Any

import pytest

from engine.dispatch.watchdog import Watchdog
from engine.state.messages import Command, Result
from engine.state.messages.executions import ExecutionEnded
from engine.state.view import View
from tests.kit.engine.executions import fire, lead
from tests.kit.jobs import Log, new_job


@dataclass
class HeldAttempts:
    """The attempts that the worker and the outbox hold."""

    worker: set[tuple[str, int]] = field(default_factory=set)
    outbox: set[tuple[str, int]] = field(default_factory=set)
    iterations: int = 0

    def holds(self, attempt: tuple[str, int]) -> bool:
        return attempt in self.worker

    def attempts(self) -> set[tuple[str, int]]:
        return self.outbox


class LogStore:
    """A store backed by the real state machine."""

    def __init__(self, log: Log):
        self.log = log
        self.view = View(log.state, lock=_NoLock())  # type: ignore[arg-type]
        self.proposed: list[Command] = []

    def subscribe(self, sink: Any) -> None: ...

    async def propose(self, command: Command, *, actor: str, request_id: str = "") -> Result:
        self.proposed.append(command)
        return self.log.do(command).result


class _NoLock:
    def __enter__(self) -> None: ...

    def __exit__(self, *_: object) -> None: ...


@pytest.fixture
def log() -> Log:
    return Log().with_jobs(new_job(retry_policy={"max_attempts": 3}))


def run_checks(log: Log, hands: list[HeldAttempts], moves: bool = True) -> LogStore:
    """Run one watchdog check for each set of held attempts."""
    store = LogStore(log)
    now = HeldAttempts()
    # fakes both holders
    dog = Watchdog("n1", store, now, now)  # type: ignore[arg-type]

    async def run() -> None:
        for held in hands:
            now.worker, now.outbox = held.worker, held.outbox
            now.iterations += moves
            await dog.check_attempts(log.state.epoch)

    asyncio.run(run())
    return store


def test_an_attempt_orphaned_at_two_checks_is_marked_lost_once(log: Log) -> None:
    [execution] = fire(log, lead(log))
    store = run_checks(log, [HeldAttempts(), HeldAttempts(), HeldAttempts()])
    assert len(store.proposed) == 1
    assert (log.state.executions[execution].attempt, log.state.executions[execution].status) == (
        2,
        "pending",
    )
    assert not any(isinstance(e, ExecutionEnded) for entry in log.committed for e in entry.events)


@pytest.mark.parametrize("hand", ["worker", "outbox"])
def test_an_attempt_in_transit_between_holders_is_not_lost(log: Log, hand: str) -> None:
    [execution] = fire(log, lead(log))
    held = HeldAttempts(**{hand: {(execution, 1)}})
    assert not run_checks(log, [HeldAttempts(), held, HeldAttempts(), held]).proposed


def test_nothing_is_marked_lost_while_the_worker_is_stalled(log: Log) -> None:
    fire(log, lead(log))
    assert not run_checks(
        log, [HeldAttempts(), HeldAttempts(), HeldAttempts()], moves=False
    ).proposed
