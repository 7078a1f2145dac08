"""Simulates jobs by running the real state machine and scheduler on a manual clock.

`python -m chronos_cron.rehearsal` reads requests and writes responses, one JSON document per line.
The test kit of `chronos-client` uses it, because the kit has no scheduling or retry logic of its
own.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Generator, Iterable, Mapping
from datetime import datetime
from typing import Any, Final

from engine.core.clock import from_datetime, rfc3339
from engine.core.errors import ChronosError
from engine.core.ids import Instant, job_id
from engine.core.version import LEVEL, VERSION
from engine.model.jobs.document import parse_job
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution
from engine.raft.replica import Replica
from engine.scheduler.agenda import BATCH_MAX, Agenda
from engine.scheduler.preparation import plan_preparations
from engine.scheduler.regions import RegionRouter
from engine.state.entry import Entry, encode
from engine.state.messages import Command, Committed, Rejected
from engine.state.messages.cluster import ClaimLeadership, RegisterNode
from engine.state.messages.executions import (
    AttemptBegun,
    Begin,
    RecordExecutions,
    RecoverExecutions,
    StartExecutions,
)
from engine.state.messages.jobs import CreateJobs, NewJob
from engine.timing.parse import schedule_of

NODE: Final = "rehearsal"


class SimulatedClock:
    """A clock that only moves when its time is set explicitly."""

    is_known = True

    def __init__(self, now_us: Instant):
        self.us = now_us

    def now_us(self) -> Instant:
        """Return the simulated time in microseconds."""
        return self.us

    def monotonic_us(self) -> int:
        """Return the simulated time, which also serves as the monotonic time."""
        return self.us


class Rehearsal:
    """A simulated one-node cluster with an in-memory log. The caller executes its attempts.

    Raises:
        ChronosError: a job is invalid, or refers to something that does not exist.
    """

    def __init__(self, start_us: Instant, documents: Iterable[Mapping[str, Any]]):
        self.clock = SimulatedClock(start_us)
        self._index = 0
        self._replica = Replica(watermark=lambda: self._index, on_gap=lambda *_: None)
        view = self._replica.view
        self._started: list[Execution] = []
        self._agenda = Agenda(
            view,
            self.clock,
            on_planned=lambda _: None,
            regions=RegionRouter(view, self.clock, lambda: None),
        )
        self._apply(
            RegisterNode(node=NODE, raft_address="", http_address="", version=VERSION, level=LEVEL)
        )
        self._apply(ClaimLeadership(node=NODE, nonce=NODE))
        self._agenda.begin(view.epoch)
        self._apply(RecoverExecutions(epoch=view.epoch))
        self._agenda.rebuild()
        self._replica.subscribe(self._on_committed)
        jobs = [self._new_job(index, document) for index, document in enumerate(documents)]
        if jobs:
            self._apply(CreateJobs(jobs=tuple(jobs)))

    def _new_job(self, index: int, document: Mapping[str, Any]) -> NewJob:
        spec, enabled = parse_job(document)
        identity = job_id(NODE, index)
        next_us = schedule_of(spec.timing, identity).next_after(self.clock.us)
        return NewJob(id=identity, spec=spec, enabled=enabled, next_us=next_us)

    def _on_committed(self, committed: Committed) -> None:
        if committed.events:
            self._agenda.on_committed(committed)
        self._started += [
            event.execution for event in committed.events if type(event) is AttemptBegun
        ]

    def _apply(self, command: Command) -> None:
        self._index += 1
        entry = Entry(at=self.clock.us, actor=NODE, request_id="", command=command)
        result = self._replica.apply(self._index, encode(entry))
        if isinstance(result, Rejected):
            raise ChronosError(result.message)

    def advance(self, until_us: Instant) -> Generator[Execution, tuple[bool, str]]:
        """Advance simulated time, yielding each attempt and receiving its (success, error)."""
        agenda, clock = self._agenda, self.clock
        while True:
            now = agenda.check_clock()
            while due := agenda.plan_due(now, now, BATCH_MAX):
                jobs, planned = due
                agenda.record_plan(jobs, planned)
                self._apply(planned.command)
            view = self._replica.view
            if prepared := plan_preparations(
                view, agenda.pop_unprepared(), epoch=view.epoch, now=now
            ):
                self._apply(prepared)
                continue
            if waiting := self._replica.view.next_in_line(BATCH_MAX):
                begins = tuple(Begin(queued.id, queued.attempt) for queued in waiting)
                self._apply(StartExecutions(epoch=self._replica.view.epoch, begins=begins))
            if self._started:
                execution = self._started.pop(0)
                self._apply(
                    RecordExecutions(results=(self._attempt_result(execution, *(yield execution)),))
                )
                continue
            wait_us = agenda.wait_us(now, now)
            if wait_us is None or now + wait_us > until_us:
                break
            clock.us = now + max(wait_us, 1)
        clock.us = until_us

    def name_of(self, execution: Execution) -> str:
        """Return the name of a run's job."""
        job = self._replica.view.job(execution.job_id)
        assert job is not None
        return job.name

    def _attempt_result(self, execution: Execution, is_success: bool, error: str) -> AttemptResult:
        return AttemptResult(
            execution_id=execution.id,
            attempt=execution.attempt,
            outcome=AttemptOutcome.SUCCESS if is_success else AttemptOutcome.FAILED,
            started_us=self.clock.us,
            finished_us=self.clock.us,
            error=error,
        )


def main() -> None:
    """Serve simulation requests from standard input until it is closed."""
    try:
        request = _read()
        rehearsal = Rehearsal(_instant(request["start"]), request["jobs"])
    except ChronosError as error:
        _write({"error": str(error)})
        return
    _write({})
    while request := _read():
        attempts = rehearsal.advance(_instant(request["until"]))
        try:
            execution = next(attempts)
            while True:
                _write(
                    {
                        "id": execution.id,
                        "job": rehearsal.name_of(execution),
                        "attempt": execution.attempt,
                        "scheduled": rfc3339(execution.scheduled_us),
                        "at": rfc3339(rehearsal.clock.us),
                    }
                )
                outcome = _read()
                execution = attempts.send((outcome["is_success"], outcome["error"]))
        except StopIteration:
            _write({})


def _instant(text: str) -> Instant:
    return from_datetime(datetime.fromisoformat(text))


def _read() -> Any:
    line = sys.stdin.readline()
    return json.loads(line) if line else None


def _write(response: Mapping[str, Any]) -> None:
    sys.stdout.write(json.dumps(response) + "\n")
    sys.stdout.flush()


if __name__ == "__main__":
    main()
