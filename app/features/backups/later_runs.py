"""Finds the runs that followed a restore point, so that they are not repeated."""

from __future__ import annotations

import csv
from array import array
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from app.features.backups.pieces import Chain, Piece, RestorePlan
from app.features.backups.reading import entries, load
from app.features.backups.storage import Storage
from app.node.datadir import LATER_RUNS
from engine.core.clock import rfc3339
from engine.core.errors import ChronosError
from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.storage.transfer import unpack
from engine.model.jobs.job import Job
from engine.model.runs.execution import Execution, Status, Trigger
from engine.model.runs.reason import Reason
from engine.raft.replica import Replica
from engine.scheduler.planner import skip_through
from engine.state.messages import Command, Committed
from engine.state.messages.backfills import CancelBackfill
from engine.state.messages.backups import RAN_BEFORE_RESTORE, SkipLaterRuns
from engine.state.messages.executions import ExecutionEnded
from engine.state.messages.redrives import CancelRedrive
from engine.state.messages.repairs import CancelRepair
from engine.state.view import View
from engine.timing.schedule import Span

JOBS_SHOWN: Final = 20


class LaterRun(NamedTuple):
    """A run that made an attempt. The fields are columns of the history's `executions`."""

    id: ExecutionId
    job_id: JobId
    namespace: str
    job_name: str
    trigger: str
    status: str
    scheduled_time: Instant

    @classmethod
    def of(cls, run: Execution, job: Job, status: Status) -> LaterRun:
        return cls(run.id, job.id, job.namespace, job.name, run.trigger, status, run.scheduled_us)


class LaterRuns:
    """The runs that a backup records after the state `restored`. `report` receives messages."""

    def __init__(self, storage: Storage, restored: View, report: Callable[[str], object]):
        self._storage, self._restored, self._report = storage, restored, report
        self._counts = Counter[str]()
        self._fire_times: defaultdict[JobId, array[int]] = defaultdict(lambda: array("q"))
        self._unsuccessful: defaultdict[JobId, list[Instant]] = defaultdict(list)
        self._repeated_jobs: set[JobId] = set()
        self._ids: list[ExecutionId] = []
        """The runs that may be open, or waiting as a batch of events, in the restored state."""

    def read(self, chains: Sequence[Chain], data_dir: Path) -> None:
        """Read the restored chain and those after it, and list the runs in the data directory."""
        with (data_dir / LATER_RUNS).open("w", encoding="utf-8", newline="") as file:
            rows = csv.writer(file)
            rows.writerow(LaterRun._fields)
            for run in self._runs(chains):
                rows.writerow((*run[:-1], rfc3339(run.scheduled_time)))
                self._counts[f"{run.namespace}/{run.job_name}"] += 1
                if run.trigger == Trigger.SCHEDULE:
                    self._fire_times[run.job_id].append(run.scheduled_time)
                elif run.trigger in (Trigger.BACKFILL, Trigger.REPLAY):
                    self._repeated_jobs.add(run.job_id)
                if run.trigger == Trigger.EVENT or self._restored.execution(run.id):
                    self._ids.append(run.id)
                if run.status != Status.SUCCESS:
                    self._unsuccessful[run.job_id].append(run.scheduled_time)

    def describe(self, *, are_repeated: bool) -> None:
        """Report the number of runs of each job."""
        if total := self._counts.total():
            effect = "may run again" if are_repeated else "are not repeated without --repeat-runs"
            self._report(f"These runs followed the restore point, and {effect}:")
            for name, count in self._counts.most_common(JOBS_SHOWN):
                self._report(f"{count:8}  {name}")
            self._report(f"{total:8}  in total, listed in {LATER_RUNS} in the data directory")

    def commands(self) -> Iterator[Command]:
        """Yield the commands that keep the restored cluster from repeating the runs."""
        view, skips, ran = self._restored, [], {}
        for job in filter(None, map(view.job, self._fire_times)):
            spans = self._spans(job)
            if spans and spans[0][0] == view.next_us(job.id):
                first, end = spans.pop(0)
                skips.append(
                    skip_through(
                        job, view.fires(job), first, end - 1, RAN_BEFORE_RESTORE, Reason.USER
                    )
                )
            if spans:
                ran[job.id] = tuple(spans)
        if self._counts:
            yield SkipLaterRuns(
                runs=self._ids, skips=skips, ran=ran, unsuccessful=self._unsuccessful
            )
        if not self._repeated_jobs:
            return
        cancellations: list[Command] = [
            *(
                CancelBackfill(id=backfill.id)
                for backfill in view.backfills()
                if backfill.ended_us is None and backfill.job_id in self._repeated_jobs
            ),
            *(CancelRedrive(id=redrive.id) for redrive in view.redrives() if not redrive.ended_us),
            *(CancelRepair(id=repair) for repair in view.running_repairs()),
        ]
        for command in cancellations:
            self._report(f"{command.audit_subject} is cancelled, because it could repeat runs")
            yield command

    def _spans(self, job: Job) -> list[Span]:
        """Return the periods in which all of a job's undecided fire times ran."""
        schedule, first = self._restored.fires(job), self._restored.next_us(job.id)
        spans: list[Span] = []
        for at in sorted(set(self._fire_times[job.id])):
            if spans and schedule.next_after(spans[-1][1] - 1) == at:
                spans[-1] = spans[-1][0], at + 1
            elif at == first or (first and at > first and schedule.next_after(at - 1) == at):
                spans.append((at, at + 1))
        return spans

    def _runs(self, chains: Sequence[Chain]) -> Iterator[LaterRun]:
        """Yield each run once. The history is used where it exists, because it has no gaps."""
        after, after_us = self._restored.applied_index, 0
        unfinished: dict[ExecutionId, LaterRun] = {}
        for chain in chains:
            pieces = [piece for piece in chain.rows if piece.upto > after]
            sources = [self._from_history(chain, piece, after, after_us) for piece in pieces]
            sources.append(self._from_log(chain, pieces[-1].upto if pieces else after, unfinished))
            for source in sources:
                try:
                    for run in source:
                        unfinished.pop(run.id, None)
                        yield run
                except ChronosError as error:  # this may be why an earlier time was chosen
                    self._report(
                        f"chronos: warning: unreadable later runs may be repeated: {error}. "
                        "To prevent that, start with --standby, and release with --from-now."
                    )
            # The next chain may belong to a restored cluster, which has other log indexes.
            after, after_us = 0, chain.last_us
        yield from unfinished.values()

    def _from_history(
        self, chain: Chain, piece: Piece, after: int, after_us: Instant
    ) -> Iterator[LaterRun]:
        import pyarrow.compute as pc

        with self._storage.local(f"{chain.name}/{piece.name}") as path:
            table = unpack(path.read_bytes(), max(after, piece.after))[1].get("executions")
        if table is not None:
            is_later = pc.field("recorded_at").cast("int64") > after_us
            table = table.filter(is_later & (pc.field("attempts") > 0))
            *texts, times = table.select(LaterRun._fields).columns
            yield from map(LaterRun, *(c.to_pylist() for c in (*texts, times.cast("int64"))))

    def _from_log(
        self, chain: Chain, after: int, unfinished: dict[ExecutionId, LaterRun]
    ) -> Iterator[LaterRun]:
        """Yield the runs that ended after a chain's history, and note those that only advanced."""
        state, applied = chain.states[-1], list[Committed]()
        replica = Replica(watermark=lambda: 1 << 62, on_gap=lambda *_: None)
        load(self._storage, chain.name, state, replica.restore)
        replica.subscribe(applied.append)
        for line in entries(self._storage, chain.name, chain.log_after(state), state.upto):
            replica.apply(line.entry, line.raw)
            for event in applied[0].events if applied and line.entry > after else ():
                if isinstance(event, ExecutionEnded) and event.execution.started_us:
                    yield LaterRun.of(event.execution, event.job, event.status)
            applied.clear()
        for run in replica.view.open_executions():
            has_advanced = _progress(replica.view, run.id) != _progress(self._restored, run.id)
            if run.started_us and has_advanced and (job := replica.view.job_of(run)):
                unfinished[run.id] = LaterRun.of(run, job, run.status)
        RestorePlan.up_to([chain])  # raises if a gap has hidden some of the runs


def _progress(view: View, run_id: ExecutionId) -> object:
    """Return a value that changes when a run begins an attempt or one of its steps advances."""
    run, flow = view.execution(run_id), view.flow(run_id)
    return run and run.attempt_started_us, flow and flow.steps
