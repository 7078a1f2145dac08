"""Finds the runs that followed a restore point, so that they are not repeated."""

from __future__ import annotations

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
from engine.model.jobs.job import Job, MissedRunPolicy
from engine.model.runs.context import fire_time_key
from engine.model.runs.execution import Execution, Status, Trigger
from engine.model.runs.reason import Reason
from engine.raft.replica import Replica
from engine.scheduler.planner import skip_through
from engine.state.messages import Command, Committed
from engine.state.messages.backfills import CancelBackfill
from engine.state.messages.backups import LATER_RUN_REASONS, RepairedWork, SkipLaterRuns
from engine.state.messages.executions import ExecutionEnded
from engine.state.messages.redrives import CancelRedrive
from engine.state.messages.repairs import CancelRepair
from engine.state.view import View
from engine.timing.schedule import Span

JOBS_SHOWN: Final = 20
_NOT_RUN: Final = ("had not run when the cluster was restored", Reason.TOO_LATE)


class LaterRun(NamedTuple):
    """A run that made an attempt. The fields are columns of the history's `executions`."""

    id: ExecutionId
    job_id: JobId
    namespace: str
    job_name: str
    trigger: str
    status: str
    work_key: str | None
    scheduled_time: Instant

    @classmethod
    def of(cls, run: Execution, job: Job, status: Status) -> LaterRun:
        work = run.full_context.work if run.is_repeat else None
        return cls(
            run.id, job.id, job.namespace, job.name, run.trigger, status, work, run.scheduled_us
        )


class LaterRuns:
    """The runs that a backup records after the state `restored`. `report` receives messages."""

    def __init__(self, storage: Storage, restored: View, report: Callable[[str], object]):
        self._storage, self._restored, self._report = storage, restored, report
        self._counts = Counter[str]()
        self._fire_times: defaultdict[JobId, array[int]] = defaultdict(lambda: array("q"))
        self._successes: defaultdict[JobId, array[int]] = defaultdict(lambda: array("q"))
        self._repeated_jobs: set[JobId] = set()
        self._repaired: dict[str, RepairedWork] = {}
        self._ids: list[tuple[ExecutionId, bool]] = []
        """The runs that may be open, or waiting as a batch of events, in the restored state."""

    def read(self, chains: Sequence[Chain], data_dir: Path) -> None:
        """Read the restored chain and those after it, and list the runs in the data directory."""
        from engine.history.export.csv_export import rows_to_csv  # imports PyArrow

        with (data_dir / LATER_RUNS).open("wb") as file:
            file.write(rows_to_csv([LaterRun._fields]))
            for run in self._runs(chains):
                file.write(rows_to_csv([(*run[:-1], rfc3339(run.scheduled_time))]))
                self._counts[f"{run.namespace}/{run.job_name}"] += 1
                has_succeeded = run.status == Status.SUCCESS
                if is_repeat := run.trigger in (Trigger.BACKFILL, Trigger.REPLAY):
                    self._repeated_jobs.add(run.job_id)
                    if has_succeeded and run.scheduled_time <= self._restored.now_us:
                        work = run.work_key or fire_time_key(run.job_id, run.scheduled_time)
                        self._repaired[work] = RepairedWork(run.job_id, work, run.scheduled_time)
                if is_repeat or run.trigger == Trigger.SCHEDULE:
                    self._fire_times[run.job_id].append(run.scheduled_time)
                    if has_succeeded:
                        self._successes[run.job_id].append(run.scheduled_time)
                if run.trigger == Trigger.EVENT or self._restored.execution(run.id):
                    self._ids.append((run.id, has_succeeded))

    def describe(self, *, are_repeated: bool) -> None:
        """Report the number of runs of each job."""
        if total := self._counts.total():
            effect = "may run again" if are_repeated else "are not repeated without --repeat-runs"
            self._report(f"These runs followed the restore point, and {effect}:")
            for name, count in self._counts.most_common(JOBS_SHOWN):
                self._report(f"{count:8}  {name}")
            self._report(f"{total:8}  in total, listed in {LATER_RUNS} in the data directory")
            if not are_repeated:
                self._report("chronosctl run outstanding lists the fire times that did not succeed")

    def commands(self) -> Iterator[Command]:
        """Yield the commands that keep the restored cluster from repeating the runs."""
        view, skips, ran = self._restored, [], dict[JobId, list[Span]]()
        for job in filter(None, map(view.job, self._fire_times)):
            next_us = view.next_us(job.id)
            catches_up = job.spec.missed_run_policy is MissedRunPolicy.EXECUTE_ALL
            for first, last, has_succeeded in self._periods(job):
                if next_us and next_us < first and not catches_up:
                    gap = skip_through(job, view.fires(job), next_us, first - 1, *_NOT_RUN)
                    skips.append(gap)
                    next_us = gap.next_us
                reason = LATER_RUN_REASONS[has_succeeded]
                skip = skip_through(job, view.fires(job), first, last, *reason)
                if first == next_us:
                    next_us = skip.next_us
                else:
                    ran.setdefault(job.id, []).append((first, last + 1))
                skips.append(skip._replace(next_us=next_us))
        if self._counts:
            repaired = tuple(self._repaired.values())
            yield SkipLaterRuns(runs=self._ids, skips=skips, ran=ran, repaired=repaired)
        cancellations: list[Command] = [
            *(
                CancelBackfill(id=backfill.id)
                for backfill in view.backfills()
                if backfill.ended_us is None and backfill.job_id in self._repeated_jobs
            ),
            *(
                CancelRedrive(id=redrive.id)
                for redrive in view.redrives()
                if not redrive.ended_us and self._repeated_jobs & {job for _, job in redrive.runs}
            ),
            *(
                CancelRepair(id=repair.id)
                for repair in view.repairs()
                if not repair.ended_us and self._repeated_jobs & repair.queues.keys()
            ),
        ]
        for command in cancellations:
            self._report(f"{command.audit_subject} is cancelled, because it could repeat runs")
            yield command

    def _periods(self, job: Job) -> list[tuple[Instant, Instant, bool]]:
        """Group the undecided fire times that ran: the first, the last, and if they succeeded."""
        schedule, first = self._restored.fires(job), self._restored.next_us(job.id)
        successes = set(self._successes[job.id])
        periods: list[tuple[Instant, Instant, bool]] = []
        for at in sorted(set(self._fire_times[job.id])):
            has_succeeded = at in successes
            is_alike = periods and periods[-1][2] == has_succeeded
            if is_alike and schedule.next_after(periods[-1][1]) == at:
                periods[-1] = periods[-1][0], at, has_succeeded
            elif at == first or (first and at > first and schedule.next_after(at - 1) == at):
                periods.append((at, at, has_succeeded))
        return periods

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
        import pyarrow as pa
        import pyarrow.compute as pc

        with self._storage.local(f"{chain.name}/{piece.name}") as path:
            table = unpack(path.read_bytes(), max(after, piece.after))[1].get("executions")
        if table is not None:
            is_later = pc.field("recorded_at").cast("int64") > after_us
            table = table.filter(is_later & (pc.field("attempts") > 0))
            if "work_key" not in table.column_names:  # an old backup
                table = table.append_column("work_key", pa.nulls(len(table)))
            *texts, times = table.select(LaterRun._fields).columns
            yield from map(
                LaterRun, *(c.to_pylist() for c in (*texts, times.cast("int64"))), strict=False
            )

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
