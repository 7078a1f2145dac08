"""Plans a repair: which work runs, how, and after which other work. Planning blocks."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from hashlib import blake2b
from typing import Final, Literal, NamedTuple

from msgspec import json, structs

from app.api.problems import invalid
from app.features.work.candidates import Candidate, Selection, find_candidates, is_latest
from app.features.work.lost_results import files_in_spans, results_with_lost_files
from app.features.work.manual_runs import done_by_hand, redundant_starts
from app.features.work.ordering import in_order
from app.features.work.out_of_date import OutOfDate, find_out_of_date
from app.features.work.past_work import PastWork
from app.features.work.schemas import RepairRequest
from app.features.work.selection import in_dependency_order
from app.features.workflows.resume import ResumeOptions, ResumePlanner
from app.writes.refused import Refused
from app.writes.unkept_files import why_mark_loses_files
from engine.core import limits
from engine.core.clock import from_datetime
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant, JobId
from engine.files.whereabouts import NOTHING_LOST, LostFiles
from engine.guard.caller import access_of
from engine.history.queries.history import Queries
from engine.history.queries.run_contexts import contexts_of
from engine.history.queries.run_files import files_of
from engine.history.readable import Readable, fetch_all, fetch_one
from engine.history.storage.sqlfiles import sql
from engine.model.jobs.coverage import uses_date
from engine.model.jobs.job import Job
from engine.model.jobs.requirements import (
    Verdict,
    judge_repair,
)
from engine.model.runs.context import RunContext, Trigger, first_context
from engine.model.runs.execution import Status
from engine.model.runs.inputs import takes_values
from engine.model.runs.outcome import Outcome
from engine.model.runs.reason import Reason
from engine.model.runs.repair import Action, RepairItem
from engine.model.runs.tables import table_format
from engine.model.runs.work import WorkRecord
from engine.model.workflows.workflow import graph_of, jobs_within
from engine.state.view import View

HISTORY_WAIT_S: Final = 10.0
PLAN_BYTES_MAX: Final = 8 << 20
"""The size of a plan with its inputs, events and outputs, which must fit in a log entry."""


class LeftOut(NamedTuple):
    """Selected work that the repair does not include."""

    work: WorkRecord
    code: Literal["open", "blocked", "needs_force", "cannot_run"]
    reason: str


@dataclass(slots=True)
class RepairPlan:
    """The items of a repair in order, and the work that they need, as of the log entry `index`."""

    index: int
    items: dict[str, RepairItem] = field(default_factory=dict)
    known: dict[str, WorkRecord] = field(default_factory=dict)
    left_out: list[LeftOut] = field(default_factory=list)
    undated: set[str] = field(default_factory=set)
    """The work of earlier days whose job shows no sign of using its date."""
    overwritten: dict[JobId, tuple[Job, WorkRecord]] = field(default_factory=dict)
    """For each upstream job, the first work that is reused although the job has run again since."""
    out_of_date: dict[str, OutOfDate] = field(default_factory=dict)
    unchecked: list[Job] = field(default_factory=list)
    """The selected jobs whose chain has too much work to check for out-of-date results."""

    @property
    def digest(self) -> str:
        """A hash of what the plan does."""
        steps = [(item.work, item.action, item.repeats) for item in self.items.values()]
        return blake2b(json.encode(steps), digest_size=8).hexdigest()


class RepairPlanner:
    """Plans one repair. It must see every namespace, because a dependency may be in any."""

    def __init__(
        self,
        view: View,
        history: Readable,
        queries: Queries,
        request: RepairRequest,
        actor: str,
        now_us: Instant,
        lost_files: LostFiles = NOTHING_LOST,
    ):
        self._view, self._history, self._queries = view, history, queries
        self._lost_files = lost_files
        self._request, self._actor = request, str(actor)
        self._readable = access_of(actor).namespaces_with("execution:read")
        self._repairs = {
            work: repair.id
            for repair in view.repairs()
            for work in filter(repair.will_run, repair.items)
        }
        self._open_runs = view.open_executions()
        self._contexts: dict[str, RunContext] = {}
        self._counts = Counter[JobId]()
        """How much work of each job is selected."""
        self._redundant = set[str]()
        self._undone = set[str]()
        """The work that is left out, and that no open run does either."""
        self._done_by_hand: dict[str, WorkRecord] = {}
        self._selected_jobs: Collection[JobId] = ()
        self._uses_date: dict[JobId, bool] = {}
        self._now_us = now_us
        self._plan = RepairPlan(view.applied_index)

    def plan(self, jobs: Sequence[Job], selection: Selection) -> RepairPlan:
        """Plan the work in some jobs' time ranges, and the other jobs' work that needs it."""
        plan, jobs, request = self._plan, in_dependency_order(jobs), self._request
        # The plan reads both the state and the history, which must describe the same moment.
        if not self._history.wait_for(plan.index, HISTORY_WAIT_S):
            raise Refused(
                "CONFLICT", "this node's history is behind; try again, or use another node"
            )
        lost = self._lost_files.among(files_in_spans(self._history, jobs, selection.spans))
        lost |= self._lost_files.known()
        job_ids = {job.id for job in jobs}
        past = PastWork(
            self._view,
            self._history,
            jobs,
            selection.spans,
            self._open_runs,
            now_us=self._now_us,
            is_complete=request.which != "outstanding" or request.mark_wrong,
            with_successes=results_with_lost_files(self._view, self._history, job_ids, lost),
        )
        self._selected_jobs = selection.spans.keys() if request.selection else ()
        plan.out_of_date, unchecked = find_out_of_date(
            self._view, self._history, past.periods, self._now_us, lost
        )
        plan.unchecked = [job for job in unchecked if job.id in selection.spans]
        selection = selection._replace(out_of_date=plan.out_of_date.keys())
        selected = [*find_candidates(self._view, past, jobs, selection, request)]
        if len(selected) > limits.REPAIR_WORK.maximum:
            reason = f"more than {limits.REPAIR_WORK.amount} are selected"
            raise invalid("since", reason, "choose a shorter period or fewer jobs")
        selected = [*self._without_foreign_runs(selected)]
        self._contexts = contexts_of(
            self._history, {work.run for _, work, _ in selected if work.run}
        )
        # Unless the user insists, leave out work that another start or a manual run has covered.
        if not (self._request.force or self._request.selection):
            self._redundant = redundant_starts(self._history, past, selected, self._contexts)
        if not (self._request.force or self._request.which == "all"):
            self._done_by_hand = done_by_hand(self._view, self._history, selected)
        self._counts = Counter(job.id for job, _, _ in selected)
        for candidate in selected:
            self._add(past, candidate)
        self._add_outputs(past, selected)
        for upstream, work in self._overwritten_results(selected):
            plan.overwritten.setdefault(upstream.id, (upstream, work))
        # Marks run nothing, so they need not take turns.
        is_mark = request.mark_done or request.mark_wrong
        ordered = in_order(
            self._view,
            plan.items.values(),
            {key for key, work in plan.known.items() if work.outcome is Outcome.OPEN},
            newest_first=request.newest_first,
            takes_turns=not (request.overlap or is_mark),
        )
        plan.items = {item.work: item for item in ordered}
        if len(json.encode((plan.items, plan.known))) > PLAN_BYTES_MAX:
            reason = "the inputs and dependencies of this work are too large for one repair"
            raise invalid("since", reason, "choose a shorter period or fewer jobs")
        return plan

    def _without_foreign_runs(self, selected: list[Candidate]) -> Iterator[Candidate]:
        """Leave out what a job did before it moved, if the caller may not read that namespace."""
        namespaces = {}
        if not self._readable.is_everywhere:
            query = "SELECT id, namespace FROM executions WHERE id IN (SELECT unnest(?::TEXT[]))"
            runs = [work.run for _, work, _ in selected]
            namespaces = dict(fetch_all(self._history, query, [runs]))
        for candidate in selected:
            work = candidate.work
            if work.run not in namespaces or namespaces[work.run] in self._readable:
                yield candidate
            else:
                reason = "it ran in another namespace; someone who may read both can repair it"
                self._leave_out(LeftOut(work, "cannot_run", reason))

    def _add(self, past: PastWork, candidate: Candidate) -> None:
        job, work, _ = candidate
        if work.outcome is Outcome.SUCCEEDED and self._is_superseded(candidate):
            return
        action, reason = self._action(candidate)
        if not action.is_mark and self._may_ignore_date(candidate):
            self._plan.undated.add(work.key)
        if action.is_mark or self._was_released(candidate):
            candidate = candidate._replace(required={})
        context = self._context(past, candidate)
        # A success that runs only because of its upstream must not become missed if that fails.
        is_stale = work.outcome is Outcome.SUCCEEDED and self._request.which != "all"
        item = self._obstacle(candidate, action, context) or RepairItem(
            work=work.key,
            job_id=job.id,
            fire_us=work.fire_us,
            action=action,
            context=context,
            repeats=work.run if context.first_run else "",
            needs=tuple(
                (name, tuple(other.key for other in works))
                for name, works in candidate.required.items()
            ),
            was_lost=work.outcome.is_loss or is_stale,
            timezone=context.timezone,
            reason=reason,
        )
        may_resume = job.spec.is_workflow and action in (Action.RESUME, Action.RUN)
        resumes = may_resume and not self._starts_afresh(candidate)
        if isinstance(item, RepairItem) and (resumes or (self._steps(job) and not action.is_mark)):
            item = self._with_checkpoint(job, work, item)
        if isinstance(item, LeftOut):
            self._leave_out(item)
        else:
            self._plan.items[work.key] = item
            self._plan.known |= {other.key: other for other in candidate.needs}

    def _action(self, candidate: Candidate) -> tuple[Action, str]:
        """Return what to do about some work, and what a preview should say about that."""
        job, work, _ = candidate
        if self._request.mark_done:
            return Action.MARK_DONE, ""
        if self._request.mark_wrong:
            return Action.MARK_WRONG, ""
        if self._is_superseded(candidate):
            return Action.MARK_DONE, "only the job's latest day is worth repeating"
        if stale := self._plan.out_of_date.get(work.key):
            return Action.RUN_AGAIN, f"out of date: {stale.reason}"
        if work.outcome is Outcome.SUCCEEDED:
            is_reached = self._request.which != "all"
            return (
                Action.RUN_AGAIN,
                "its upstream runs again" if is_reached else "it has already succeeded",
            )
        is_afresh, reason = self._starts_afresh(candidate), ""
        if work.stand_in and work.stand_in[1] is Status.SUCCESS:
            reason = f"the manual run {work.stand_in[0]} may have done this; if so, mark it as done"
        elif not work.cause.has_fire_time:
            reason = "started by hand or by an event"
        # Skipped work has no run to repeat. A workflow can resume from its finished steps.
        if work.status is Status.SKIPPED:
            return Action.RUN, reason
        return Action.RESUME if job.spec.is_workflow and not is_afresh else Action.RERUN, reason

    def _is_superseded(self, candidate: Candidate) -> bool:
        """Return whether a job with `latest_only` has later work. Selected work runs regardless."""
        job, work, _ = candidate
        if not job.spec.latest_only or job.id in self._selected_jobs:
            return False
        return not is_latest(self._view, job, work, self._now_us)

    def _may_ignore_date(self, candidate: Candidate) -> bool:
        """Return whether a run for an earlier day might process the present one instead."""
        job, work, _ = candidate
        is_earlier_day = job.dates.date_of(work.fire_us) < job.dates.date_of(self._now_us)
        if not (is_earlier_day and work.cause.has_fire_time):
            return False
        if job.id not in self._uses_date:
            self._uses_date[job.id] = uses_date(job.spec)
        return not self._uses_date[job.id]

    def _steps(self, job: Job) -> list[str]:
        """Return those of the steps to start from that a job has."""
        nodes = graph_of(job).nodes if job.spec.is_workflow and self._request.from_steps else ()
        return [step for step in self._request.from_steps if step in nodes]

    def _starts_afresh(self, candidate: Candidate) -> bool:
        """Return whether earlier inputs and steps are void, as when upstream work is done again."""
        if self._request.which == "all" or candidate.work.outcome is Outcome.SUCCEEDED:
            return candidate.work.cause.has_fire_time

        if any(other.key in self._plan.items for other in candidate.needs):
            return not self._request.mark_done
        repeated = [
            other
            for other in candidate.needs
            if other.is_repeated and other.reason_code is not Reason.MARKED_DONE
        ]
        return any(
            other.outcome is Outcome.OPEN or self._is_newer(other, candidate.work)
            for other in repeated
        )

    def _is_newer(self, upstream: WorkRecord, work: WorkRecord) -> bool:
        """Return whether upstream work ended after some work got its values, which reruns keep."""
        context = self._contexts.get(work.run)
        if upstream.decided_index > work.decided_index or not (context and context.first_run):
            return upstream.decided_index > work.decided_index
        if context.checked_us:
            return upstream.decided_us > context.checked_us
        first = self._queries.execution(context.first_run)
        if first is None or not first["started_at"]:
            return False
        return upstream.decided_us > from_datetime(datetime.fromisoformat(first["completed_at"]))

    def _context(self, past: PastWork, candidate: Candidate) -> RunContext:
        """Return the context of the new run: that of the earlier one, or a new one for its time."""
        job, work, _ = candidate
        earlier = self._contexts.get(work.run)
        # Redoing a fire time that has succeeded counts as a backfill. Any other repeat keeps the
        # run's inputs, also that of a run by hand whose files are lost.
        is_backfill = work.outcome is Outcome.SUCCEEDED and work.cause.has_fire_time
        is_repeat = earlier is not None and not is_backfill
        is_same_work = earlier and is_repeat and earlier.work == work.key
        if earlier and is_same_work and not self._starts_afresh(candidate):
            context = earlier
        else:
            cause, initiator = (
                (Trigger.SCHEDULE, "") if is_repeat else (Trigger.BACKFILL, self._actor)
            )
            context = first_context(
                cause, job.id, "", work.fire_us, original_us=work.original_us, initiator=initiator
            )
        spec = (
            past.schedules.spec_at(job, work.fire_us)
            if work.run and not context.previous_us
            else job.spec
        )
        # The schedule has changed since, and the period must be the one that applied then.
        if not spec.has_same_fire_times(job.spec):
            previous_us = self._view.fires_of(spec, job.id).last_before(work.fire_us) or 0
            context = structs.replace(context, previous_us=previous_us, timezone=spec.timezone)
        return context.for_repeat(work.run, self._actor) if is_repeat else context

    def _verdict(self, candidate: Candidate) -> Verdict:
        """Judge the dependencies of some work, given the items that are planned before it."""

        def expected(other: WorkRecord) -> WorkRecord:
            if other.key in self._plan.items or other.key in self._repairs:
                return other.opened()
            return other.with_stand_in() if candidate.job.spec.accepts_stand_ins else other

        required = {name: [*map(expected, works)] for name, works in candidate.required.items()}
        return judge_repair(candidate.job, candidate.work.fire_us, required)

    def _was_released(self, candidate: Candidate) -> bool:
        """Return whether a scheduled run started although its dependencies now seem unmet.

        A manual run stood in for one, or the dependency was added later.
        """
        work = candidate.work
        is_unchanged = all(
            other.decided_index < work.decided_index and other.key not in self._plan.items
            for other in candidate.needs
        )
        has_started = work.outcome is Outcome.FAILED and not work.is_repeated
        return has_started and is_unchanged and bool(self._verdict(candidate).unmet)

    def _obstacle(
        self, candidate: Candidate, action: Action, context: RunContext
    ) -> LeftOut | None:
        job, work, _ = candidate
        if work.outcome is Outcome.OPEN:
            run = self._view.execution(work.run)
            progress = f"already waits for {run.waits_for}" if run and run.waits_for else "is open"
            return LeftOut(work, "open", f"run {work.run} {progress}")
        if work.key in self._repairs:
            return LeftOut(work, "open", f"it is part of the repair {self._repairs[work.key]}")
        checks_files = self._request.mark_done and not self._request.force
        if checks_files and (reason := why_mark_loses_files(self._view, job, work.run)):
            return LeftOut(work, "needs_force", reason)
        if action.is_mark:
            return None
        for run in self._view.open_executions(job.id):
            if run.full_context.stands_in_us == work.fire_us and not run.full_context.deviation:
                return LeftOut(work, "open", f"the manual run {run.id} may be doing this work")
        if manual := self._manual_run(candidate):
            reason = f"the manual run {manual} had its inputs; if that was enough, mark it as done"
            return LeftOut(work, "needs_force", reason)
        if work.key in self._redundant and work.key not in self._plan.out_of_date:
            return LeftOut(work, "needs_force", "another run has the inputs of this manual start")
        if job.spec.runs_elsewhere:
            return LeftOut(work, "cannot_run", "the job runs elsewhere; mark the work as done")
        if violation := self._view.residency_violation(job):
            return LeftOut(work, "cannot_run", violation)
        if context.is_partial and takes_values(job.spec):
            return LeftOut(work, "cannot_run", "its inputs or its event were not recorded")
        if unmet := self._verdict(candidate).unmet:
            return LeftOut(work, "blocked", f"{unmet}, and is not part of this repair")
        if not self._request.force and self._repeats_effect(job, work, action):
            return LeftOut(work, "needs_force", "it is at_most_once, and may have had its effect")
        if work.key in self._plan.out_of_date and self._request.which != "all":
            for name, works in candidate.required.items():  # it would stay out of date
                stale = {other.key for other in works} & self._plan.out_of_date.keys()
                if stale - self._plan.items.keys() - self._repairs.keys():
                    return LeftOut(work, "blocked", f"it depends on {name}, which is out of date")
        if self._is_redone(work):  # otherwise it would run on the data that is to be redone
            for name, works in candidate.required.items():
                if any(other.key in self._undone for other in works):
                    return LeftOut(work, "blocked", f"it depends on {name}, which is left out")
        return None

    def _is_redone(self, work: WorkRecord) -> bool:
        """Return whether work is meant to run again, even if it has had its effect."""
        return self._request.which == "all" or work.outcome is Outcome.SUCCEEDED

    def _leave_out(self, left_out: LeftOut) -> None:
        self._plan.left_out.append(left_out)
        if left_out.code != "open":
            self._undone.add(left_out.work.key)

    def _manual_run(self, candidate: Candidate) -> str:
        """Return a successful manual run that the repair of some work could duplicate, or ""."""
        work, needs = candidate.work, candidate.needs
        if start := self._done_by_hand.get(work.key):
            return start.run
        if self._request.force or self._starts_afresh(candidate) or not work.stand_in:
            return ""
        had_upstream = all(other.with_stand_in().status is Status.SUCCESS for other in needs)
        return work.stand_in[0] if had_upstream and work.stand_in[1] is Status.SUCCESS else ""

    def _repeats_effect(self, job: Job, work: WorkRecord, action: Action) -> bool:
        """Return whether an `at_most_once` request could take effect for a second time."""
        if job.spec.is_workflow:  # a resume has its own list of risks
            senders = [
                part
                for step in graph_of(job).nodes
                for part in jobs_within(job, step, self._view.job)
            ]
            had_effect = action in (Action.RERUN, Action.RUN_AGAIN) or bool(work.stand_in)
        else:
            senders, had_effect = (
                [job],
                not {work.status, work.with_stand_in().status} <= {Status.FAILED, Status.SKIPPED},
            )
        return had_effect and any(sender.spec.has_at_most_once_request for sender in senders)

    def _with_checkpoint(
        self, job: Job, work: WorkRecord, item: RepairItem
    ) -> RepairItem | LeftOut:
        """Continue a workflow from its latest run, which may be a repeat that was cancelled."""
        parameters = {"job": job.id, "work": work.key, "run": work.run, "since": work.decided_index}
        row = fetch_one(self._history, sql("last_started_run"), parameters)
        if row is None or (run := self._queries.execution(row[0])) is None:
            return (
                item
                if item.action is Action.RUN_AGAIN
                else structs.replace(item, action=Action.RUN)
            )
        try:
            planner = ResumePlanner(self._view, self._history, self._queries, self._lost_files)
            options = ResumeOptions(
                restart_from=self._steps(job), is_one_of_several=self._counts[job.id] > 1
            )
            resume = planner.plan(job, run, options)
        except InvalidDocument as error:
            return LeftOut(work, "cannot_run", str(error))
        if resume.risks and not self._request.force:
            return LeftOut(work, "needs_force", resume.risks[-1])
        earlier = contexts_of(self._history, [run["id"]])[run["id"]]
        if resume.outdated:
            cause = "the working folder is no longer that of the run"
            item = structs.replace(item, reason=f"repeats {', '.join(resume.outdated)}: {cause}")
        return structs.replace(
            item,
            action=Action.RUN_AGAIN if item.action is Action.RUN_AGAIN else Action.RESUME,
            checkpoint=resume.checkpoint,
            repeats=run["id"],
            context=earlier.for_repeat(run["id"], self._actor),
        )

    def _overwritten_results(self, selected: list[Candidate]) -> Iterator[tuple[Job, WorkRecord]]:
        """Yield the upstream work that is reused, although its job has run again since."""
        for job, work, required in selected:
            item = self._plan.items.get(work.key)
            if item is None or item.action.is_mark:
                continue
            for name, works in required.items():
                upstream = self._view.job(name)
                # Several pieces of work cannot have passed through one table.
                if len(works) != 1 or not upstream or upstream.namespace != job.namespace:
                    continue
                needed, last = works[0], self._view.last_run(upstream.id)
                is_reused = (
                    needed.outcome is Outcome.SUCCEEDED and needed.key not in self._plan.items
                )
                has_run_since = last is not None and _is_later(upstream, last.scheduled_us, needed)
                may_be_overwritten = is_reused and has_run_since and upstream.id != job.id
                if may_be_overwritten and not self._reads_stored_table(job, needed):
                    yield upstream, needed

    def _reads_stored_table(self, job: Job, upstream_work: WorkRecord) -> bool:
        """Return whether a job gets a table among the files that upstream work has stored."""
        if not (job.spec.reads_upstream_files and upstream_work.run):
            return False
        files = files_of(self._history, {"": upstream_work.run})
        return any(table_format(found.path) for found in files)

    def _add_outputs(self, past: PastWork, selected: list[Candidate]) -> None:
        """Add their outputs to the records of the work that a planned run reads."""
        known = self._plan.known
        readers = (required for job, _, required in selected if job.spec.reads_upstream)
        latest = [works[-1] for required in readers for works in required.values() if works]
        read = [work for work in latest if work.key in known and work.status is Status.SUCCESS]
        outputs = past.outputs([work.run for work in read])
        known |= {
            work.key: structs.replace(work, outputs=outputs.get(work.run, {})) for work in read
        }


def _is_later(job: Job, at_us: Instant, work: WorkRecord) -> bool:
    """Return whether a run at some time was for a later period or fire time than some work."""
    if job.spec.covers:
        return job.dates.position_of(at_us) > job.dates.position_of(work.fire_us, work.original_us)
    return at_us > work.fire_us
